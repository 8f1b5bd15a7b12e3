/** What the contract for handlers means for one kind alone. `test/postgres/handler-contract` has what they share. */
import { mkdtemp, readdir, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { assign, fromPromise, setup } from "xstate";
import { actorKind, attemptOf, snooze } from "../../src/app.js";
import { type RunningWorkstream, workstreams } from "../../src/services.js";
import { testApp } from "../../src/testing/index.js";

const QUIET = { name: "desk", logger: "silent" } as const;

it("pass waits for the merge of a group's files", async () => {
  const target = await mkdtemp(join(tmpdir(), "merge-"));
  onTestFinished(() => rm(target, { recursive: true }));
  await using app = await testApp(QUIET);
  await workstreams(app.node).work({ write: ({ writeFile }) => writeFile("a.md", "a") });
  const group = await workstreams(app.node).open("notes", { target, streams: [{ id: "write" }] });
  await app.pass(60_000);
  expect((await group.status()).state).toBe("converged");
  expect(await readdir(target)).toContain("a.md");
});

it.each([
  ["a message", (stream: RunningWorkstream) => stream.receive()],
  ["a resource", (stream: RunningWorkstream) => stream.receive().then(() => stream.request({ gpu: 1 }))],
])("pass goes on while a task awaits a group whose stream waits for %s", async (_, wait) => {
  await using app = await testApp({ ...QUIET, workflows: { executors: {} } });
  const rest = () => app.workflows.run([{ id: "rest", sleep: 100_000 }]);
  await workstreams(app.node).work({
    waiter: (stream) => wait(stream).then(() => "served"),
    holder: async (stream) => {
      await stream.request({ gpu: 1 });
      await rest();
      await stream.send("waiter", "go");
      await rest();
    },
  });
  const options = { streams: [{ id: "waiter" }, { id: "holder" }], resources: { gpu: 1 } };
  await app.tasks.work({ release: async () => (await workstreams(app.node).open("r", options)).converge() });
  await app.tasks.create({ id: "t", type: "release" });
  await app.pass(300_000);
  expect(await app.tasks.result("t")).toMatchObject({ waiter: "served" });
});

it("a snoozing stream lets the others run in a group that has become sequential", async () => {
  await using app = await testApp(QUIET);
  let isBuilt = false;
  await workstreams(app.node).work({
    poll: () => (isBuilt ? "seen" : Promise.reject(snooze(5_000))),
    build: ({ attempt }) => (attempt < 4 ? Promise.reject(new Error("busy")) : (isBuilt = true)),
  });
  const group = await workstreams(app.node).open("r", { streams: [{ id: "poll" }, { id: "build" }] });
  await app.pass(60_000);
  expect((await group.status()).state).toBe("converged");
});

it("a snoozed step says so, and ends at its totalTimeoutMs", async () => {
  await using app = await testApp({
    ...QUIET,
    workflows: { executors: { poll: () => Promise.reject(snooze(7_000)) } },
  });
  const id = await app.workflows.start([{ id: "poll", totalTimeoutMs: 30_000 }]);
  await app.pass(10_000);
  expect(JSON.stringify(await app.workflows.explain(id))).toContain("is snoozed");
  await app.pass(20_000);
  expect((await app.workflows.get(id)).steps["poll"]).toMatchObject({ status: "failed", error: { code: "TIMED_OUT" } });
});

function asking(answer: (key: string) => unknown) {
  const ask = fromPromise(async ({ self }) => answer(attemptOf(self).idempotencyKey));
  const machine = setup({ actors: { ask } }).createMachine({
    context: { answer: null },
    initial: "asking",
    states: {
      asking: {
        invoke: {
          src: "ask",
          onDone: { target: "done", actions: assign({ answer: ({ event }) => event.output }) },
          onError: "failed",
        },
      },
      done: {},
      failed: {},
    },
  });
  return actorKind("chat", machine);
}

it("an actor whose answer cannot be stored skips onError, and resumes with the same key", async () => {
  const keys: string[] = [];
  const chat = asking((key) => (keys.push(key) === 1 ? new WeakMap() : "fine"));
  await using app = await testApp({ ...QUIET, actors: [chat] });
  const chats = app.actors.of(chat);
  await chats.create("c");
  await app.pass(600_000);
  expect(await chats.get("c")).toMatchObject({ status: "paused", value: "asking" });
  await chats.resume("c");
  await app.pass(1_000);
  expect(await chats.get("c")).toMatchObject({ value: "done" });
  expect(keys).toEqual([keys[0], keys[0]]);
});

it("an actor's onError gets a snooze, as in XState", async () => {
  const chat = asking(() => Promise.reject(snooze(1_000)));
  await using app = await testApp({ ...QUIET, actors: [chat] });
  await app.actors.of(chat).create("c");
  await app.pass(0);
  expect(await app.actors.of(chat).get("c")).toMatchObject({ value: "failed" });
});
