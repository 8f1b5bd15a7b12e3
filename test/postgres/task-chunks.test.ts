/** What a task emits reaches the readers of the actor that waits for it. */
import { once } from "node:events";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { emit as emitEvent, setup } from "xstate";
import type { StreamChunk } from "../../src/actors.js";
import type { Router } from "../../src/actors/cluster/calls/router.js";
import { StreamFollower } from "../../src/actors/cluster/streams/stream-follower.js";
import { actorKind, type App, fromTask, operation, startApp, task, type TaskContext } from "../../src/app.js";
import { connectActors } from "../../src/browser.js";
import { actorGateway, expose } from "../../src/gateway.js";
import { testApp } from "../../src/testing/index.js";
import { recorder } from "../app/shop.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import { gate } from "../tree/node/kit.js";

let postgres: Awaited<ReturnType<typeof startPostgres>>;
let schemas = 0;

beforeAll(async () => {
  postgres = await startPostgres(await findPostgres());
  return () => postgres[Symbol.asyncDispose]();
});

type Handler = (task: TaskContext<null>) => unknown;

const answer = task("answer", operation<null, unknown>(), { retry: { initialDelayMs: 1 } });
const machine = setup({ actors: { answer: fromTask(answer) } }).createMachine({
  initial: "idle",
  on: { end: ".done", touch: { actions: emitEvent({ type: "touched" }) } },
  states: {
    idle: { on: { ask: "answering" } },
    answering: { invoke: { id: "reply", src: "answer", input: null, onDone: "done" }, on: { cancel: "idle" } },
    done: { type: "final" },
  },
});
const chat = actorKind("chat", machine);

async function ask(app: App) {
  const chats = app.actors.of(chat);
  const chunks: StreamChunk[] = [];
  await chats.create("c");
  const stream = chats.stream("c");
  await chats.send("c", { type: "ask" });
  const read = async () => {
    for await (const chunk of stream) chunks.push(chunk);
    const runs = [...new Set(chunks.map(({ run }) => run))];
    return chunks.map(({ run, offset, event }) => `${runs.indexOf(run)}:${offset}:${event.type}`);
  };
  return { chats, chunks, all: read() };
}

/** The worker hosts no actors. */
async function apart(handler: Handler) {
  const { logger, warnings } = recorder();
  const common = { name: "desk", storage: postgres.connectionString, schema: `chunks${++schemas}`, failoverMs: 60_000 };
  const worker = await startApp({ ...common, logger, tasks: answer.handler(handler) });
  onTestFinished(() => worker[Symbol.asyncDispose]());
  const startHost = async () => {
    const host = await startApp({ ...common, logger: "silent", actors: [chat] });
    onTestFinished(() => host[Symbol.asyncDispose]());
    return host;
  };
  return { worker, host: await startHost(), startHost, warnings, ...(await ask(worker)) };
}

async function together(handler: Handler) {
  const { logger, warnings } = recorder();
  const app = await testApp({ name: "desk", logger, actors: [chat], tasks: answer.handler(handler) });
  onTestFinished(() => app[Symbol.asyncDispose]());
  return { warnings, ...(await ask(app)) };
}

describe.each([
  ["under testApp", together],
  ["between replicas", apart],
])("%s", (_, start) => {
  test("each attempt is a run, and a stored checkpoint emits nothing again", async () => {
    const { all, chunks } = await start(async ({ emit, checkpoint, attempt }) => {
      await checkpoint("first", () => emit({ type: "once" }));
      emit({ type: "always" });
      if (attempt === 1) throw Object.assign(new Error("busy"), { retryAfterMs: 0 });
    });
    expect(await all).toEqual(["0:0:once", "0:1:always", "1:0:always"]);
    expect(chunks[0]?.invocation).toBe("reply");
  });

  test("a chunk that cannot be sent leaves a gap and one warning", async () => {
    const { all, warnings } = await start(({ emit }) => {
      for (const value of [new Map(), "x".repeat(5_000_000), 1]) emit({ type: "token", value });
    });
    expect(await all).toEqual(["0:2:token"]);
    expect(warnings.filter(({ event }) => event === "task.chunksLost")).toHaveLength(1);
  });

  test("a flood loses its oldest chunks", async () => {
    const end = gate();
    const { all, chunks } = await start(({ emit }) => {
      for (let count = 0; count < 100; count++) emit({ type: "token", text: "x".repeat(100_000) });
      return end.opened;
    });
    await expect.poll(() => chunks.at(-1)?.offset).toBe(99);
    end.open();
    expect((await all).length).toBeLessThanOrEqual(41);
  });

  test("an aborted attempt emits nothing", async () => {
    const ended = gate();
    const { all, chunks, chats } = await start(async ({ emit, signal }) => {
      emit({ type: "early" });
      await once(signal, "abort");
      emit({ type: "late" });
      ended.open();
    });
    await expect.poll(() => chunks).toHaveLength(1);
    await chats.send("c", { type: "cancel" });
    await ended.opened;
    await chats.send("c", { type: "end" });
    expect(await all).toEqual(["0:0:early"]);
  });
});

test("after the actor has moved, the attempt continues its run", async () => {
  const [moved, end] = [gate(), gate()];
  const { all, chunks, host, startHost } = await apart(async ({ emit }) => {
    emit({ type: "before" });
    await moved.opened;
    emit({ type: "after" });
    await end.opened;
  });
  await expect.poll(() => chunks).toHaveLength(1);
  await host.stop();
  moved.open();
  await startHost();
  await expect.poll(() => chunks).toHaveLength(2);
  end.open();
  expect(await all).toEqual(["0:0:before", "0:1:after"]);
});

test("pages see no gap after a move, also behind a hidden chunk or if they open later", async () => {
  const [moved, end] = [gate(), gate()];
  const { all, chats, worker, host, startHost } = await apart(async ({ emit }) => {
    emit({ type: "token" });
    emit({ type: "hidden" });
    await moved.opened;
    emit({ type: "token" });
    await end.opened;
  });
  const kinds = [expose(chat, { allow: () => true, events: {}, emits: ["token", "touched"] })];
  const gateway = actorGateway(worker, { basePath: "/actors", authenticate: () => "ann", kinds });
  let isTouched = false;
  const openPage = (): readonly (number | "gap")[] => {
    const offsets: (number | "gap")[] = [];
    const client = connectActors<typeof gateway>("http://127.0.0.1/actors", {
      fetch: (url, init) => gateway.fetch(new Request(url, init)),
    });
    onTestFinished(() => client.close());
    client.ref("chat", "c").on("token", (_, { offset, hasGap }) => void offsets.push(hasGap ? "gap" : offset));
    client.ref("chat", "c").on("touched", () => void (isTouched = true));
    return offsets;
  };
  const early = openPage();
  await expect.poll(() => early).toEqual([0]);
  await host.stop();
  await startHost();
  // The event shows that the gateway has reached the new host before the task does.
  await chats.send("c", { type: "touch" });
  await expect.poll(() => isTouched).toBe(true);
  moved.open();
  await expect.poll(() => early).toEqual([0, 1]);
  const late = openPage();
  await expect.poll(() => late).toEqual([0, 1]);
  end.open();
  await all;
});

test("a reader skips the batch that a worker repeats at the actor's next host", () => {
  const offsets: number[] = [];
  const router = { clock: { now: () => 0 } } as Router;
  const follower = new StreamFollower(
    router,
    { chunk: ({ offset }) => void offsets.push(offset) },
    { run: "r", offset: 1 },
    false,
  );
  follower.receive({ known: [] });
  for (const offset of [1, 2]) follower.receive({ run: "r", offset, invocation: "reply", event: { type: "token" } });
  expect(offsets).toEqual([2]);
});
