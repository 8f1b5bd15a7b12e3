/** What the tests of workstreams share. */
import { mkdir, mkdtemp, readdir, readFile, realpath, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join, relative } from "node:path";
import { expect, onTestFinished } from "vitest";
import { ConvergenceFailedError, createNode, memoryLog, memoryTransport, type Node } from "../../src/index.js";
import {
  type GroupOptions,
  hosting,
  type HostingOptions,
  type RunningWorkstream,
  type WorkstreamGroup,
  type WorkstreamHandler,
  workstreams,
  type WorkstreamWorkOptions,
} from "../../src/services.js";
import { unlessAborted } from "../../src/base/async/abort.js";
import { withSlashes } from "../support/platform.js";

export type Handlers = Readonly<Record<string, WorkstreamHandler>>;

/** Has workers run the handlers, and opens a group; unless told otherwise with one stream for each handler. */
export type Run = (
  handlers: Handlers,
  options?: GroupOptions,
  work?: WorkstreamWorkOptions,
) => Promise<WorkstreamGroup>;

export function streamsOf(handlers: Handlers) {
  return Object.keys(handlers).map((id) => ({ id }));
}

export function gate<Value = void>() {
  let open: (value: Value) => void = () => {};
  const opened = new Promise<Value>((resolve) => (open = resolve));
  return { open, opened };
}

export function hang({ signal }: RunningWorkstream): Promise<never> {
  return unlessAborted(new Promise(() => {}), signal);
}

/** A stream that the test drives by hand. */
export function puppet() {
  const [began, end] = [gate<RunningWorkstream>(), gate<unknown>()];
  const handler: WorkstreamHandler = (stream) => {
    began.open(stream);
    return unlessAborted(end.opened, stream.signal);
  };
  return { handler, stream: began.opened, finish: end.open };
}

/** Two of them, `a` and `b`, at work. */
export async function pair(run: Run, options?: GroupOptions, work?: WorkstreamWorkOptions) {
  const [one, other] = [puppet(), puppet()];
  const group = await run({ a: one.handler, b: other.handler }, options, work);
  return { group, a: await one.stream, b: await other.stream, finishA: one.finish, finishB: other.finish };
}

export async function failureOf(group: WorkstreamGroup): Promise<ConvergenceFailedError> {
  const error = await group.converge().catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ConvergenceFailedError);
  return error as ConvergenceFailedError;
}

export async function all<Value>(values: AsyncIterable<Value>): Promise<Value[]> {
  const found = [];
  for await (const value of values) found.push(value);
  return found;
}

export async function untilEvent(group: WorkstreamGroup, what: string, stream: string | null) {
  for await (const event of group.events({ isLive: true }))
    if (event.what === what && event.stream === stream) return event;
  return expect.fail(`the group ended without ${what} of ${stream}`);
}

export async function untilCheckpoint(stream: RunningWorkstream, partial: unknown): Promise<void> {
  while (!(await stream.checkpoint(partial))) await stream.heartbeat();
}

export async function folderWith(files: Readonly<Record<string, string>> = {}): Promise<string> {
  // The temporary folder lies behind a link on macOS, and may have a short name on Windows.
  const folder = await realpath(await mkdtemp(join(tmpdir(), "workstreams-")));
  onTestFinished(() => rm(folder, { recursive: true, force: true, maxRetries: 5 }));
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(folder, path)), { recursive: true });
    await writeFile(join(folder, path), text);
  }
  return folder;
}

/** Without what the workstreams keep there. */
export async function filesIn(top: string, folder = top): Promise<Record<string, string>> {
  const files: Record<string, string> = {};
  for (const entry of await readdir(folder, { withFileTypes: true })) {
    const path = join(folder, entry.name);
    if (entry.isFile()) files[withSlashes(relative(top, path))] = await readFile(path, "utf8");
    else if (entry.isDirectory() && entry.name !== ".workstreams") Object.assign(files, await filesIn(top, path));
  }
  return files;
}

/** A started root with its log in memory, until the end of the test. */
export async function rootInMemory(options: HostingOptions = {}): Promise<Node> {
  const node = createNode({
    path: "shop",
    transport: memoryTransport(),
    ...hosting(memoryLog(), { leaseMs: 60_000, ...options }),
  });
  await node.start();
  onTestFinished(() => node.stop());
  return node;
}

/** Runs each group in a tree of its own, in real time and without retries. */
export const runInMemory: Run = async (handlers, options) => {
  const service = workstreams(await rootInMemory());
  await service.work(handlers);
  return service.open("g", { streams: streamsOf(handlers), retriesMax: 0, fallback: "fail", ...options });
};
