/** A `Buffer` beside plain bytes, in an actor's context and in a step's result. */
import assert from "node:assert/strict";
import { assign, createMachine } from "xstate";
import type { App } from "../../../src/app.js";
import type { Release } from "../entry-points.js";
import { until, WAIT } from "../expectations.js";
import { onAppStorages, startShop } from "./stored-app.js";

/** The lengths give each kind of base64 padding. */
const TEXTS = ["", "a", "ab", "abc"];
export const AS_WRITTEN = [...TEXTS.map((text) => `Buffer ${text}`), "Uint8Array plain"];
export const AS_PLAIN_BYTES = [...TEXTS, "plain"].map((text) => `Uint8Array ${text}`);

function createFiles(): readonly Uint8Array[] {
  return [...TEXTS.map((text) => Buffer.from(text)), new TextEncoder().encode("plain")];
}

export function describeFiles(files: unknown): readonly string[] {
  return (files as Uint8Array[]).map((file) => `${file.constructor.name} ${Buffer.from(file).toString()}`);
}

export function startArchive(api: Release, storage: string): Promise<App> {
  const machine = createMachine({
    context: () => ({ files: createFiles(), seen: [] as readonly string[] }),
    on: { look: { actions: assign({ seen: ({ context }) => describeFiles(context.files) }) } },
  });
  return startShop(api, storage, {
    actors: [api.actorKind("archive", machine)],
    workflows: { executors: { scan: createFiles, look: ({ input }) => describeFiles(input) } },
  });
}

async function writeBuffers(api: Release, storage: string): Promise<void> {
  await using app = await startArchive(api, storage);
  await app.actors.of("archive").create("a-1");
  const steps = api.sequential("scan", { id: "go", signal: "go" }, { id: "look", input: api.resultOf("scan") });
  await app.workflows.start(steps, { id: "scan" });
  await until(async () => (await app.workflows.list({ waitsFor: "signal:go" })).length === 1);
}

export async function seenByActor(app: App): Promise<unknown> {
  return (await app.actors.of("archive").send("a-1", { type: "look" })).context["seen"];
}

async function seenByStep(app: App): Promise<unknown> {
  await app.workflows.signal("scan", "go");
  return (await app.workflows.result("scan", WAIT)).output["look"];
}

async function check(api: Release, storage: string): Promise<void> {
  await using app = await startArchive(api, storage);
  assert.deepEqual(await seenByActor(app), AS_WRITTEN);
  assert.deepEqual(await seenByStep(app), AS_WRITTEN);
}

/** The keys name the archives in frozen-buffers. */
export const BUFFER_FORMATS = onAppStorages({ write: writeBuffers, check });

/** The last step runs as a task, which no worker takes. */
async function writeWaitingStep(api: Release, storage: string): Promise<void> {
  await using app = await startArchive(api, storage);
  const steps = api.sequential("scan", { id: "look", input: api.resultOf("scan"), needs: ["eyes"] });
  await app.workflows.start(steps, { id: "scan" });
  await until(async () => (await app.tasks.list()).length === 1);
}

async function seenByWorker(api: Release, storage: string): Promise<unknown> {
  await using app = await startArchive(api, storage);
  await api.workSteps(app.node, { look: ({ input }) => describeFiles(input) }, { capabilities: ["eyes"] });
  return (await app.workflows.result("scan", WAIT)).output["look"];
}

/** The keys name the archives in frozen-step-buffers. */
export const STEP_BUFFER_FORMATS = onAppStorages({
  write: writeWaitingStep,
  check: async (api, storage) => assert.deepEqual(await seenByWorker(api, storage), AS_WRITTEN),
});
