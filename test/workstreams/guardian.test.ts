/** When heartbeats, checkpoints and the guardian's steps come, to the second. */
import { expect, it } from "vitest";
import { parseTemplate, type RunningWorkstream, tasks, workstreams } from "../../src/services.js";
import { silenceStream } from "../../src/testing/index.js";
import { failureOf, hang, pair, puppet, untilEvent } from "./kit.js";
import { inVirtualTime } from "./virtual-tree.js";

const template = (fields: string) => parseTemplate(`coordination: { ${fields} }`);

it("by default beats every 60 s, asks after 10 minutes of silence, and retries from the partial result", () =>
  inVirtualTime(async ({ run, pause, story }) => {
    const a = silenceStream(({ partial, save }) => partial ?? save("half"));
    const group = await run({ a, b: ({ report }) => (report("busy"), pause(700_000)) });
    await pause(59_000);
    expect((await group.activeStreams())[1]?.status).toBeUndefined();
    await pause(2_000);
    expect((await group.activeStreams())[1]?.status).toBe("busy");
    expect(await group.converge()).toEqual({ a: "half" });
    expect(await story("guardian")).toEqual(["600 guardian.soft a", "630 guardian.hard a"]);
  }));

it("climbs the ladder by timeout, max_retries and fallback", () =>
  inVirtualTime(async ({ run, story }) => {
    const a = silenceStream(({ attempt }) => attempt, { attempts: 2 });
    const group = await run({ a }, await template("recovery: { timeout: 5, max_retries: 1, fallback: sequential }"));
    expect(await group.converge()).toEqual({ a: 3 });
    expect(await story("guardian")).toEqual([
      "5 guardian.soft a",
      "10 guardian.hard a",
      "16 guardian.soft a",
      "21 guardian.hard a",
      "21 guardian.sequential a",
    ]);
  }));

it.each(["sequential", "fail"])("fallback %s, for streams that fail whenever they overlap", (fallback) =>
  inVirtualTime(async ({ run, pause }) => {
    let running = 0;
    const shy = async () => {
      running++;
      const seen = await pause(1_000).then(() => running);
      await pause(100).then(() => running--);
      if (seen > 1) throw new Error("port in use");
    };
    const group = await run({ a: shy, b: shy, c: shy }, await template(`recovery: { fallback: ${fallback} }`));
    await group.converge().catch(() => {});
    const { state, isSequential, streams } = await group.status();
    expect([state, isSequential]).toEqual(fallback === "fail" ? ["failed", false] : ["converged", true]);
    expect(streams.map(({ failures }) => failures)).toEqual([3, 3, 3]);
  }),
);

it("neither beats nor minds silence without the protocol heartbeat", () =>
  inVirtualTime(async ({ run, pause, story }) => {
    const { a, group } = await pair(run, await template("protocols: [], recovery: { timeout: 5 }"));
    a.report("busy");
    await pause(30_000);
    expect([await story("guardian"), (await group.activeStreams())[0]?.status]).toEqual([[], undefined]);
  }));

it("leaves alone a slow stream that answers, one that reports, and one that waits for a lock", () =>
  inVirtualTime(async ({ run, pause, story }) => {
    const reports = async ({ report, lockFile }: RunningWorkstream) => {
      await lockFile("/x");
      for (let second = 0; second < 12; second++) await pause(1_000).then(report);
    };
    const answers = ({ onQuery, report }: RunningWorkstream) => (onQuery(() => report()), pause(12_000));
    await (await run({ quick: () => 1, answers, reports, waits: reports }, { timeoutMs: 5_000 })).converge();
    expect(await story("guardian")).toEqual(["5 guardian.soft answers", "10 guardian.soft answers"]);
  }));

it("with requireProgress ends a handler that hangs alone, takes what it saves then, and leaves it behind", () =>
  inVirtualTime(async ({ run, story }) => {
    const first = puppet();
    const a = async (stream: RunningWorkstream) => {
      if (stream.attempt > 1) return stream.partial;
      await Promise.resolve(first.handler(stream)).catch(() => stream.save("last words"));
      return new Promise(() => {});
    };
    const group = await run({ a }, { timeoutMs: 5_000, graceMs: 2_000, requireProgress: true }, { slots: 1 });
    expect(await group.converge()).toEqual({ a: "last words" });
    expect(await story("stream.began")).toEqual(["0 stream.began a", "10 stream.began a"]);
    const { save, state, send } = await first.stream;
    for (const act of [() => save(1), () => state.set("x", 1), () => send("a", 1)])
      await expect(act()).rejects.toThrow(/is over|has ended/);
  }));

it("meets every checkpoint_interval, and resumes from the last checkpoint when its worker dies", () =>
  inVirtualTime(async ({ run, pause, story, world, a, b }) => {
    const count = async ({ partial = 0, checkpoint, attempt }: RunningWorkstream<unknown, number>) => {
      for (let step = partial + 1; step <= 7; step++) await pause(2_000).then(() => checkpoint(step));
      return { from: partial, attempt };
    };
    const group = await run({ count }, await template("convergence_type: checkpoint, checkpoint_interval: 5"));
    await pause(13_000);
    world.kill(a);
    expect(await story("convergence")).toEqual(["6 convergence.passed", "12 convergence.passed"]);
    await workstreams(b).work({ count });
    expect(await group.converge()).toEqual({ count: { from: 6, attempt: 1 } });
  }));

// The guardian's verdict on the silence came before the end of the lease, and cost a retry.
it.each([
  { kills: 1, end: "converged" },
  { kills: 2, end: "failed" },
])("counts a killed worker as an interruption, though the guardian was faster: %o", ({ kills, end }) =>
  inVirtualTime(
    async ({ run, story, world, shop, a, b }) => {
      await workstreams(shop).work({ chores: hang });
      const group = await run({ s: hang }, { timeoutMs: 5_000, graceMs: 2_000, retriesMax: 0, fallback: "fail" });
      await untilEvent(group, "stream.began", "s");
      await workstreams(b).work({ s: () => (kills === 1 ? 1 : world.processOf(b).kill()) });
      world.processOf(a).kill();
      await group.converge().catch(() => {});
      expect(await story("guardian.hard")).toHaveLength(kills);
      expect(await group.status()).toMatchObject({ state: end, streams: [{ failures: 0 }] });
    },
    { tasks: { interruptionsMax: 1 } },
  ),
);

it("does not hold a checkpoint for a stream that waits for a paused one", () =>
  inVirtualTime(async ({ run, pause }) => {
    const { a, b } = await pair(run, { convergence: "checkpoint", checkpointIntervalMs: 1_000 });
    const message = b.receive();
    expect(await pause(2_000).then(() => a.checkpoint(1))).toBe(true);
    await Promise.all([a.send("b", 1), message, a.lockFile("/x")]);
    void b.lockFile("/x");
    expect(await pause(2_000).then(() => a.checkpoint(2))).toBe(true);
    expect(b.signal.aborted).toBe(false);
  }));

it("reads the snapshot anew every sync_interval", () =>
  inVirtualTime(async ({ run, pause }) => {
    const { a, b } = await pair(run, await template("state_management: { sync_interval: 5 }"));
    await a.state.set("x", 1);
    expect(await pause(4_000).then(() => b.state.snapshot)).toEqual({});
    expect(await pause(2_000).then(() => b.state.snapshot)).toEqual({ x: 1 });
  }));

it("hands a stream over at once when its node stops, with what it saves then", () =>
  inVirtualTime(async ({ run, story, a, b, pause }) => {
    const group = await run({ s: (stream) => hang(stream).catch(() => stream.save("so far")) });
    await pause(100);
    await workstreams(b).work({ s: ({ partial, attempt }) => [partial, attempt] });
    await a.stop();
    expect(await group.converge()).toEqual({ s: ["so far", 1] });
    expect(await story("group")).toEqual(["0 group.converged"]);
  }));

it("fails a stream whose task is cancelled on the board", () =>
  inVirtualTime(async ({ run, shop }) => {
    const group = await run({ a: hang });
    await untilEvent(group, "stream.began", "a");
    await tasks(shop).cancel((await group.activeStreams())[0]?.task ?? "", "by hand");
    expect((await failureOf(group)).message).toContain("by hand");
  }));

it("lets a root that runs streams itself stop at once", () =>
  inVirtualTime(async ({ shop, world, pause }) => {
    await workstreams(shop).work({ hang });
    await workstreams(shop).open("g", { streams: [{ id: "hang" }] });
    const beforeMs = await pause(100).then(() => world.nowMs);
    await shop.stop();
    expect(world.nowMs - beforeMs).toBeLessThan(1_000);
  }));

// Jobs of one stream that queued behind each other were ended as a deadlock, though they made progress.
it("tells a stream whose jobs take turns from one that waits for itself", () =>
  inVirtualTime(async ({ run, pause, story }) => {
    const job = async ({ request, report }: RunningWorkstream) => {
      await using _ = await request({ x: 1 });
      for (let second = 0; second < 5; second++) await pause(1_000).then(report);
    };
    const greedy = async ({ request, onQuery, report, attempt }: RunningWorkstream) => {
      onQuery(() => report());
      if (attempt === 1) await request({ y: 1 }).then(() => request({ y: 1 }));
    };
    const group = await run(
      { turns: (stream) => Promise.all([job(stream), job(stream)]).then(() => 1), greedy },
      { resources: { x: 1, y: 1 }, graceMs: 2_000 },
    );
    await group.converge({ timeoutMs: 60_000 });
    expect(await story("guardian.hard")).toEqual(["2 guardian.hard greedy"]);
  }));
