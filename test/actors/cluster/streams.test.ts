/** What invocations emit, as readers on other nodes receive it. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, createMachine, emit, fromCallback, fromPromise, setup } from "xstate";
import { type ActorHostOptions, actorKind, actors, type StreamChunk, type StreamOptions } from "../../../src/actors.js";
import { internalsOf } from "../../../src/actors/cluster/subscription.js";
import { attemptOf } from "../../../src/actors/kind/attempt.js";
import { testActor } from "../../../src/testing/index.js";
import { Cluster, type ClusterOptions, range } from "./kit.js";

interface Speaker {
  emit(event: AnyEventObject): void;
  finish(): void;
}

const token = (text: unknown): AnyEventObject => ({ type: "token", text });
const offsets = (chunks: readonly StreamChunk[]): number[] => chunks.map(({ offset }) => offset);
const texts = (chunks: readonly StreamChunk[]): unknown[] => chunks.map(({ event }) => event["text"]);

function chatKind(speakers: Map<string, Speaker>) {
  const answer = fromPromise(
    ({ emit: say, self }) =>
      new Promise<void>((finish) => void speakers.set(attemptOf(self).id, { emit: say, finish })),
  );
  const quick = fromPromise(async ({ emit: say }) => range(3).forEach((n) => say(token(n))));
  const ticker = fromCallback(({ emit: say }) => range(2).forEach((n) => say(token(`tick ${n}`))));
  const child = createMachine({ invoke: { id: "inner", src: ticker } });
  const machine = setup({ actors: { answer, quick, ticker, child } }).createMachine({
    initial: "idle",
    on: { close: ".closed" },
    states: {
      idle: { on: { ask: "answering", quick: "first", both: "both" } },
      answering: { invoke: { src: "answer", onDone: "idle" } },
      first: { entry: emit({ type: "began" }), invoke: { src: "quick", onDone: "second" } },
      second: { invoke: { src: "quick", onDone: "idle" } },
      both: { invoke: [{ src: "ticker" }, { src: "child" }] },
      closed: { type: "final" },
    },
  });
  return actorKind("chat", machine);
}

async function chat(limits: Omit<ActorHostOptions, "state"> = {}, options: ClusterOptions = {}) {
  const cluster = new Cluster(options);
  const speakers = new Map<string, Speaker>();
  const kind = chatKind(speakers);
  const logged: Record<string, unknown>[] = [];
  const ignore = (): void => {};
  const logger = { debug: ignore, info: ignore, warn: ignore, error: (fields: object) => logged.push({ ...fields }) };
  const node = cluster.node("a", { logger });
  await cluster.settle(node.until("SYNCHRONIZED"));
  const host = await cluster.settle(actors(node).host([kind], { state: cluster.state, ...limits }));
  const chats = actors(cluster.client()).of(kind);
  const pass = (ms = 500) => cluster.world.run(ms);
  const read = (id = "c", from: StreamOptions = {}, handle = chats) => {
    const chunks: StreamChunk[] = [];
    const ended = (async () => {
      for await (const chunk of handle.stream(id, from)) chunks.push(chunk);
    })();
    return { chunks, ended };
  };
  const ask = async (id = "c"): Promise<Speaker> => {
    await cluster.settle(chats.create(id));
    await cluster.settle(chats.send(id, { type: "ask" }));
    await cluster.world.until(() => speakers.has(id), { withinMs: 1_000 });
    return speakers.get(id) as Speaker;
  };
  await cluster.settle(chats.create("c"));
  return { cluster, kind, node, host, chats, speakers, logged, pass, read, ask };
}

describe("a stream", () => {
  it("reaches early, late, local and resuming readers in order, without a commit", async () => {
    let writes = 0;
    const { kind, node, read, ask, pass } = await chat({
      observer: { commit: (commit) => void (writes += commit.actors) },
    });
    const early = read();
    const speaker = await ask();
    await pass();
    const before = writes;
    for (const n of range(1_200)) speaker.emit(token(n));
    await pass();
    const [late, local] = [read(), read("c", {}, actors(node).of(kind))];
    const resumed = read("c", { after: early.chunks[1_189] });
    speaker.emit(token(1_200));
    await pass();
    expect(texts(early.chunks)).toEqual(range(1_201));
    expect(offsets(early.chunks)).toEqual(range(1_201));
    expect([late.chunks, local.chunks, resumed.chunks]).toEqual([
      early.chunks,
      early.chunks,
      early.chunks.slice(1_190),
    ]);
    expect(writes).toBe(before);
  });

  it("puts a run between the views that start and end it", async () => {
    const { cluster, chats, pass } = await chat();
    const seen: unknown[] = [];
    internalsOf(actors(cluster.client())).subscribe("chat", "c", {
      changed: (change) => seen.push(change?.value, ...(change?.emitted ?? [])),
      chunk: ({ offset }) => seen.push(offset),
      failed: (error) => seen.push(error),
    });
    await pass();
    await cluster.settle(chats.send("c", { type: "quick" }));
    await pass();
    expect(seen).toEqual(["idle", "first", { type: "began" }, 0, 1, 2, "second", 0, 1, 2, "idle"]);
  });

  it("gives an ended run only to a reader that has begun it, and only for a while", async () => {
    const { read, ask, pass } = await chat();
    const first = read();
    const speaker = await ask();
    for (const n of range(3)) speaker.emit(token(n));
    speaker.finish();
    await pass();
    const [fresh, resumed] = [read(), read("c", { after: first.chunks[0] })];
    await pass(101_000);
    const tooLate = read("c", { after: first.chunks[0] });
    await pass();
    expect([fresh, resumed, tooLate].map(({ chunks }) => offsets(chunks))).toEqual([[], [1, 2], []]);
  });

  it("includes a run that the caller starts next, however soon it ends, but not the one before", async () => {
    const { cluster, chats, read, pass } = await chat({}, { network: { maxDelayMs: 40, reorder: true } });
    for (const _ of range(5)) {
      const controller = new AbortController();
      const { chunks } = read("c", { signal: controller.signal });
      await cluster.settle(chats.send("c", { type: "quick" }));
      await pass();
      expect(offsets(chunks)).toEqual([0, 1, 2, 0, 1, 2]);
      controller.abort();
    }
  });

  it("keeps parallel invocations and those of child machines apart", async () => {
    const { cluster, chats, read, pass } = await chat();
    await cluster.settle(chats.send("c", { type: "both" }));
    const { chunks } = read();
    await pass();
    const names = chunks.map(({ invocation, offset }) => `${invocation} ${offset}`);
    expect(names.toSorted()).toEqual(["inner 0", "inner 1", "ticker 0", "ticker 1"]);
    expect(new Set(chunks.map(({ run }) => run)).size).toBe(2);
  });

  it("goes on with a new run after the host is killed", async () => {
    const { cluster, kind, speakers, read, ask, pass } = await chat();
    const { chunks } = read();
    const ends: unknown[] = [];
    const ignore = (): void => {};
    internalsOf(actors(cluster.client())).subscribe("chat", "c", {
      changed: ignore,
      chunk: ignore,
      failed: ignore,
      runEnded: (run, count) => ends.push([run, count]),
    });
    (await ask()).emit(token("old"));
    await pass();
    speakers.clear();
    cluster.world.kill("a");
    await cluster.host("b", [kind]);
    await cluster.world.until(() => speakers.has("c"), { withinMs: 60_000 });
    speakers.get("c")?.emit(token("new"));
    await pass(20_000);
    expect([texts(chunks), offsets(chunks)]).toEqual([
      ["old", "new"],
      [0, 0],
    ]);
    expect(chunks[1]?.run).not.toBe(chunks[0]?.run);
    expect(ends).toEqual([[chunks[0]?.run, null]]);
  });

  it("stays whole while messages are lost", async () => {
    const { cluster, read, ask, pass } = await chat({ leaseMs: 600_000 });
    const { chunks } = read();
    const speaker = await ask();
    cluster.world.network.setFaults({ drop: 0.1, duplicate: 0.1 });
    for (const n of range(100)) {
      speaker.emit(token(n));
      await pass(300);
    }
    cluster.world.network.setFaults({ drop: 0, duplicate: 0 });
    await pass(30_000);
    expect(texts(chunks)).toEqual(range(100));
  });

  it("ends with its signal or its actor, and rejects a missing actor or a bad position", async () => {
    const { cluster, chats, read, ask, pass } = await chat();
    const controller = new AbortController();
    const speaker = await ask();
    await ask("d");
    const [aborted, done, deleted] = [read("c", { signal: controller.signal }), read(), read("d")];
    await pass();
    controller.abort();
    await cluster.settle(aborted.ended);
    speaker.emit(token("last"));
    await cluster.settle(
      Promise.all([chats.send("c", { type: "close" }), chats.delete("d"), done.ended, deleted.ended]),
    );
    expect([texts(aborted.chunks), texts(done.chunks)]).toEqual([[], ["last"]]);
    await expect(cluster.settle(read("nobody").ended)).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
    for (const after of [null, "x", { run: "r", offset: -1 }, [{ offset: 1 }]]) {
      expect(() => chats.stream("c", { after: after as never })).toThrow(/after/);
    }
  });

  it("lets its actor sleep while the reader waits", async () => {
    let activations = 0;
    const count = (what: string): void => void (activations += what === "activation" ? 1 : 0);
    const { host, kind, read, pass } = await chat({ observer: { count } });
    read();
    await pass(2 * kind.settings.idleMs);
    expect([host.status()[0]?.awake, activations]).toEqual([0, 0]);
  });
});

describe("the limits of streams", () => {
  it("drop the oldest chunks of an actor, which a late reader sees as a gap", async () => {
    const { read, ask, pass } = await chat({ actorStreamBytesMax: 14_000 });
    const speaker = await ask();
    for (const _ of range(100)) speaker.emit(token("x".repeat(1_000)));
    const { chunks } = read();
    await pass();
    expect(offsets(chunks)).toEqual(range(100).slice(90));
  });

  it("take from the largest stream when the host is full", async () => {
    const { read, ask, pass } = await chat({ hostStreamBytesMax: 40_000 });
    const [quiet, loud] = [await ask("quiet"), await ask("loud")];
    for (const _ of range(5)) quiet.emit(token("x".repeat(1_000)));
    for (const _ of range(200)) loud.emit(token("x".repeat(1_000)));
    const [few, many] = [read("quiet"), read("loud")];
    await pass();
    expect(offsets(few.chunks)).toEqual(range(5));
    expect(many.chunks.at(-1)?.offset).toBe(199);
    expect(many.chunks.length).toBeLessThanOrEqual(25);
  });

  it("skip and log what cannot be sent, and carry a chunk that exceeds a message", async () => {
    const { logged, read, ask, pass } = await chat();
    const { chunks } = read();
    const speaker = await ask();
    const changing = { n: 1 };
    for (const text of [() => {}, "x".repeat(5_000_000), "x".repeat(2_000_000), changing]) speaker.emit(token(text));
    changing.n = 2;
    await pass();
    expect(offsets(chunks)).toEqual([2, 3]);
    expect(chunks[0]?.event["text"]).toHaveLength(2_000_000);
    expect(chunks[1]?.event["text"]).toEqual({ n: 1 });
    expect(logged).toMatchObject([{ event: "actor.actionFailed", action: "emit", invocation: "answer" }]);
  });

  it("let a consumer that does not read fall behind alone", async () => {
    const { chats, read, ask, pass } = await chat();
    const [stalled, { chunks }] = [chats.stream("c"), read()];
    const speaker = await ask();
    await pass();
    for (const _ of range(20)) {
      speaker.emit(token("x".repeat(1_000_000)));
      await pass(200);
    }
    expect(offsets(chunks)).toEqual(range(20));
    expect((await stalled.next()).value.offset).toBe(4);
  });
});

describe("testActor", () => {
  const kind = actorKind("talk", createMachine({ invoke: { id: "answer", src: fromPromise(async () => {}) } }));

  it("passes the emitted chunks to check", async () => {
    const seen: StreamChunk[] = [];
    await testActor(kind, { invocations: { answer: [{ emit: token("hi") }] }, check: (_, all) => seen.push(...all) });
    expect(seen).toMatchObject([{ invocation: "answer", offset: 0, event: token("hi") }]);
  });

  it("fails for a chunk that cannot be sent", async () => {
    const invocations = { answer: [{ emit: token(new Map()) }] };
    await expect(testActor(kind, { invocations })).rejects.toThrow(/cannot be sent to readers/);
  });
});
