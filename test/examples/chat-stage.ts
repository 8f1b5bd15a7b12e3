/** The chat example as real processes behind a load balancer, with a model whose progress the test controls. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, readdir, readFile, symlink, writeFile } from "node:fs/promises";
import { type IncomingMessage, request as httpRequest, type ServerResponse } from "node:http";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { transform } from "esbuild";
import { expect, inject, onTestFailed, onTestFinished } from "vitest";
import { listen } from "../../src/operations/dashboard/listen.js";
import { freePort } from "../support/ports.js";

const EXAMPLE = fileURLToPath(new URL("../../examples/chat/", import.meta.url));

export type Edit = readonly [from: string, to: string];

/** Compiles the example with some edits, and returns its folder. */
export async function compileChat(...edits: readonly Edit[]): Promise<string> {
  const folder = await mkdtemp(join(inject("programs"), "chat-"));
  const unused = new Set(edits);
  for (const file of (await readdir(EXAMPLE)).filter((name) => name.endsWith(".ts"))) {
    let source = await readFile(join(EXAMPLE, file), "utf8");
    for (const edit of edits) if (source.includes(edit[0]) && unused.delete(edit)) source = source.replace(...edit);
    const { code } = await transform(source, { loader: "ts", target: "node20" });
    await writeFile(join(folder, file.replace(/ts$/, "js")), code);
  }
  expect([...unused]).toEqual([]);
  await symlink(join(EXAMPLE, "page"), join(folder, "page"));
  return folder;
}

export interface Replica {
  readonly port: number;
  readonly child: ChildProcess;
}

export async function startReplica(folder: string, settings: NodeJS.ProcessEnv = {}): Promise<Replica> {
  const { NATS_URL: _nats, DATABASE_URL: _database, HOST: _host, ...inherited } = process.env;
  const port = await freePort();
  const env = { ...inherited, ...settings, PORT: String(port) };
  const child = spawn(process.execPath, ["server.js"], { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text: Buffer) => (output += text.toString()));
  onTestFinished(() => void child.kill("SIGKILL"));
  onTestFailed(() => console.error(`the replica on port ${port}:\n${output.slice(-2_000)}`));
  await expect.poll(() => child.exitCode !== null || output.includes("Open http")).toBe(true);
  expect(child.exitCode, output).toBeNull();
  return { port, child };
}

/** Resolves with the exit code. */
export async function stopReplica({ child }: Replica, signal: NodeJS.Signals): Promise<number | null> {
  const exited = once(child, "exit");
  child.kill(signal);
  return ((await exited) as [number | null])[0];
}

/** Before these words of its general answer, the model waits for the gate. */
export const STOPS = [12, 24] as const;

export const GATED_MODEL: Edit = [
  `for (const word of text.split(/(?<= )/)) {
    await sleep(WORD_MS, undefined, { signal });`,
  `for (const [place, word] of text.split(/(?<= )/).entries()) {
    if ([${STOPS.join()}].includes(place) && text.includes("held"))
      await fetch(process.env.GATE_URL + "/" + process.env.PORT + "/" + place, { signal });`,
];

/** Holds the answers to questions with the word "held", so that a fault always hits an unfinished answer. */
export async function startGate() {
  const waiting = new Map<ServerResponse, { readonly port: number; readonly place: number }>();
  let allowed = 0;
  const release = (): void => waiting.forEach(({ place }, response) => void (place < allowed && response.end()));
  const server = await listen((request, response) => {
    const [port = 0, place = 0] = (request.url ?? "").slice(1).split("/").map(Number);
    waiting.set(response, { port, place });
    response.on("close", () => waiting.delete(response));
    release();
  });
  return {
    ...server,
    /** The ports of the replicas on which an answer waits. */
    owners: (): number[] => Array.from(waiting.values(), ({ port }) => port),
    allow: (words: number): void => {
      allowed = words;
      release();
    },
  };
}

/** Sends each request to the replica that `pick` returns at that moment, and records the answers by cookie. */
export async function startBalancer(pick: () => Replica) {
  const open = new Set<ServerResponse>();
  const received = new Map<string, string>();
  const state = { answersToDrop: 0 };
  const relay = (request: IncomingMessage, answer: IncomingMessage, response: ServerResponse): void => {
    answer.on("error", () => response.destroy());
    if (request.url === "/actors/send" && answer.statusCode === 200 && state.answersToDrop > 0) {
      state.answersToDrop--;
      return void response.destroy();
    }
    const { cookie = "" } = request.headers;
    answer.on("data", (piece: Buffer) => received.set(cookie, (received.get(cookie) ?? "") + piece.toString()));
    answer.pipe(response.writeHead(answer.statusCode ?? 502, answer.headers));
  };
  const server = await listen((request, response) => {
    const { method, url: path, headers } = request;
    const upstream = httpRequest({ host: "127.0.0.1", port: pick().port, method, path, headers, agent: false });
    upstream.on("response", (answer) => relay(request, answer, response)).on("error", () => response.destroy());
    open.add(response);
    response.on("close", () => {
      open.delete(response);
      upstream.destroy();
    });
    request.pipe(upstream);
  });
  return Object.assign(state, server, { received, cut: (): void => open.forEach((response) => response.destroy()) });
}
