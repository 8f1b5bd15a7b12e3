/** The work that a machine has aborted ends before the machine's successor starts. */
import { describe, expect, it } from "vitest";
import { assign, createMachine, fromPromise } from "xstate";
import { liveActors } from "../../src/actors/live/live.js";
import { liveKind } from "../../src/app.js";
import { createNode, machineAt, type Node, type StartContext } from "../../src/index.js";
import { hasAbortedWork } from "../../src/tree/node/core/aborted-work.js";
import { runtimeOf } from "../../src/node-api/runtime-of.js";
import { Fleet } from "../app/singletons/singleton-fleet.js";
import { jam, slowWork } from "./slow-work.js";
import { puppet, stage } from "./stage.js";

const IN_TURN = ["started", "gone", "started"];

function setUp(cleanupMs?: number) {
  const staged = stage();
  const { world } = staged;
  const work = slowWork(world.clock, cleanupMs);
  /** Returns the virtual time that it took until there were so many lines. */
  const untilLines = async (count: number): Promise<number> => {
    const sinceMs = world.clock.now();
    expect(await world.until(() => work.lines.length >= count, { withinMs: 60_000 })).toBe(true);
    return world.clock.now() - sinceMs;
  };
  return { ...staged, ...work, untilLines };
}

function send(node: Node, path: string, type: string): void {
  machineAt(node, path)
    .send({ type })
    .catch(() => {});
}

describe("a machine starts after its predecessor's promise has settled", () => {
  it.each(["jam", "finish"])("when its supervisor restarts it after the event %s", async (type) => {
    const { add, machine, lines, untilLines } = setUp();
    const host = add("host", { children: [{ id: "job", machine, restart: "permanent" }] });
    await untilLines(1);
    send(host, "host.job", type);
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("when its node recovers by itself", async () => {
    const { add, machine, lines, untilLines } = setUp(8_000);
    const job = add("job", { machine });
    await untilLines(1);
    send(job, "job", "jam");
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("when the predecessor had left the promise's state before its crash", async () => {
    const { add, machine, lines, untilLines } = setUp();
    const host = add("host", { children: [{ id: "job", machine }] });
    await untilLines(1);
    send(host, "host.job", "cancel");
    send(host, "host.job", "jam");
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("when the promise belongs to an invoked machine", async () => {
    const { add, machine: inner, lines, untilLines } = setUp();
    const machine = createMachine({ invoke: { src: inner }, on: { jam: { actions: jam } } });
    const host = add("host", { children: [{ id: "job", machine }] });
    await untilLines(1);
    send(host, "host.job", "jam");
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("when node.fail() ends its node", async () => {
    const { add, machine, lines, untilLines } = setUp();
    let job: Node | undefined;
    const start = ({ path, transport, clock, random }: StartContext): Node =>
      (job = createNode({ path, transport, clock, random, machine }));
    add("host", { children: [{ id: "job", start }] });
    await untilLines(1);
    job?.fail("the disk is full");
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("when its parent lists it with other args", async () => {
    const { add, machine, lines, untilLines } = setUp();
    const host = add("host", {
      machine: createMachine({ context: { round: 1 }, on: { next: { actions: assign({ round: 2 }) } } }),
      machineOptions: { children: ({ context }: { context: object }) => [{ id: "job", args: context }] },
      supervision: { template: { machine } },
    });
    await untilLines(1);
    send(host, "host", "next");
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });
});

it("a singleton moves to another replica after its promise has settled", async () => {
  const fleet = new Fleet();
  const { lines, machine } = slowWork(fleet.world.clock);
  await fleet.start([]);
  const first = await fleet.start([{ id: "job", machine, singleton: true }]);
  await fleet.start([{ id: "job", machine, singleton: true }]);
  void first.stop();
  await fleet.until(() => lines.length >= 3);
  expect(lines).toEqual(IN_TURN);
});

describe("a node runs its stop hooks after its machine's promise has settled", () => {
  it("in a graceful stop", async () => {
    const { add, machine, lines, untilLines } = setUp();
    const job = add("job", { machine });
    job.onStop("pool", () => lines.push("hook"));
    await untilLines(1);
    void job.stop();
    await untilLines(3);
    expect(lines).toEqual(["started", "gone", "hook"]);
  });

  it("when it is fenced", async () => {
    const { add, world, logger, machine, lines, untilLines } = setUp();
    const old = add("job", { machine });
    old.onStop("pool", () => lines.push("hook"));
    void old.ended.then((reason) => lines.push(reason));
    await untilLines(1);
    await world.run(1_000);
    world.process("newer", (here) => createNode({ path: "job", ...here, logger, handoverMs: 0 }));
    await untilLines(4);
    expect(lines).toEqual(["started", "gone", "hook", "fenced"]);
  });
});

describe("the wait for an aborted promise", () => {
  it.each([
    [{ shutdown: 2_000 }, 2_000],
    [{}, 5_000],
    [{ shutdown: 20_000 }, 20_000],
    [{ shutdown: "infinity" as const }, 10_000],
  ])("of a child with %o ends after %d ms", async (options, limitMs) => {
    const { add, machine, untilLines, logged } = setUp(Infinity);
    const host = add("host", { children: [{ id: "job", machine, ...options }] });
    await untilLines(1);
    send(host, "host.job", "jam");
    const tookMs = await untilLines(2);
    expect(tookMs).toBeGreaterThanOrEqual(limitMs);
    expect(tookMs).toBeLessThan(limitMs + 1_000);
    expect(logged("machine.awaitsPromise")[0]).toMatchObject({ path: "host.job", invocations: ["build"] });
  });

  it.each([
    [2_000, ["info"]],
    [Infinity, ["info", "warn"]],
  ])("that takes %d ms is logged as %j", async (cleanupMs, expected) => {
    const { add, machine, lines, untilLines } = setUp(cleanupMs);
    const levels: string[] = [];
    const noting = (level: string) => (fields: { event?: string }) =>
      void (fields.event === "machine.awaitsPromise" && levels.push(level));
    const logger = { debug: noting("debug"), info: noting("info"), warn: noting("warn"), error: noting("error") };
    const job = add("job", { machine, logger });
    await untilLines(1);
    void job.stop().then(() => lines.push("stopped"));
    await untilLines(cleanupMs === Infinity ? 2 : 3);
    expect(levels).toEqual(expected);
  });

  it("keeps the events that come meanwhile for the successor", async () => {
    const { add, world, machine, lines, untilLines } = setUp();
    const host = add("host", { machine: puppet(), children: [{ id: "job", machine }] });
    await untilLines(1);
    send(host, "host.job", "jam");
    await world.run(500);
    void machineAt(host, "host").send({ type: "step", to: "job", events: [{ type: "cancel" }] });
    await untilLines(4);
    expect(lines).toEqual([...IN_TURN, "gone"]);
  });

  it("leaves the stop hooks their share of a short stop", async () => {
    const { add, world, machine, lines, untilLines } = setUp(Infinity);
    const job = add("job", { machine });
    job.onStop("pool", () => new Promise<void>((done) => world.clock.setTimeout(done, 900)).then(() => lines.push("")));
    await untilLines(1);
    void job.stop({ timeoutMs: 4_000 }).then(() => lines.push("stopped"));
    expect(await untilLines(3)).toBeLessThanOrEqual(4_000);
    expect(lines).toEqual(["started", "", "stopped"]);
  });

  it("does not delay a brutal kill", async () => {
    const { add, machine, lines, untilLines } = setUp(Infinity);
    const host = add("host", { children: [{ id: "job", machine, shutdown: "brutal_kill" }] });
    await untilLines(1);
    void host.terminateChild("job").then(() => lines.push("terminated"));
    expect(await untilLines(2)).toBeLessThan(500);
  });

  it("logs nothing for a promise that settles soon, and keeps nothing of it", async () => {
    const { add, world, machine, untilLines, logged } = setUp(200);
    const job = add("job", { machine });
    await untilLines(1);
    send(job, "job", "jam");
    await untilLines(3);
    await world.run(20_000);
    expect([logged("machine.awaitsPromise"), hasAbortedWork(runtimeOf(job).core)]).toEqual([[], false]);
  });

  it("leaves out a promise that has not read its signal, which finds it aborted later", async () => {
    const { add, lines, untilLines } = setUp();
    const runs: { readonly signal: AbortSignal }[] = [];
    const poll = fromPromise((args) => {
      runs.push(args);
      return new Promise(() => lines.push("started"));
    });
    const machine = createMachine({ invoke: { src: poll }, on: { jam: { actions: jam } } });
    const host = add("host", { children: [{ id: "job", machine }] });
    await untilLines(1);
    send(host, "host.job", "jam");
    expect(await untilLines(2)).toBeLessThan(1_000);
    expect(runs.map(({ signal }) => signal.reason?.code)).toEqual(["ACTOR_MOVED", undefined]);
  });
});

describe("a live actor", () => {
  async function started() {
    const all = setUp();
    const node = all.add("grid");
    const jobs = liveActors(node).of(liveKind("job", all.machine, { restart: "transient" }));
    await all.world.run(100);
    return { ...all, node, jobs, handle: await all.settled(jobs.start("a")) };
  }

  it("restarts after its aborted promise", async () => {
    const { handle, lines, untilLines } = await started();
    await expect(handle.send({ type: "jam" })).rejects.toMatchObject({ code: "ACTOR_STEP_FAILED" });
    await untilLines(3);
    expect(lines).toEqual(IN_TURN);
  });

  it("replaces another after that one's promise, and takes the events that came meanwhile", async () => {
    const { jobs, lines, settled } = await started();
    void jobs.start("a");
    const [meanwhile, answer] = await settled(Promise.all([jobs.get("a"), jobs.send("a", { type: "cancel" })]));
    expect([meanwhile?.status, answer.value]).toEqual(["active", "idle"]);
    expect(lines).toEqual([...IN_TURN, "gone"]);
  });

  it("has stopped, and starts again, only when its promise has settled", async () => {
    const { jobs, handle, lines, untilLines } = await started();
    void handle.stop().then(() => lines.push("stopped"));
    void jobs.start("a");
    await untilLines(4);
    expect(lines.slice(0, 2)).toEqual(["started", "gone"]);
  });

  it("does not wait for the promise of another id", async () => {
    const { jobs, handle, lines, untilLines } = await started();
    void handle.stop();
    void jobs.start("b");
    await untilLines(3);
    expect(lines).toEqual(["started", "started", "gone"]);
  });

  it("ends its promise before its node's stop hooks", async () => {
    const { node, lines, untilLines } = await started();
    node.onStop("pool", () => lines.push("hook"));
    void node.stop();
    await untilLines(3);
    expect(lines).toEqual(["started", "gone", "hook"]);
  });
});

it("a crashed machine's node fails at once, while its promise still cleans up", async () => {
  const { add, machine, lines, untilLines, world } = setUp();
  const job = add("job", { machine });
  await untilLines(1);
  send(job, "job", "jam");
  await world.run(500);
  expect([job.state, lines]).toEqual(["FAILED", ["started"]]);
});
