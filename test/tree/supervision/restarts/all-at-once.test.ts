/** Many children of one thread at once, on a computer that is too slow to keep up with their timers. */
import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, it, vi } from "vitest";
import { createMachine, enqueueActions } from "xstate";
import type { Timer } from "../../../../src/base/time/clock.js";
import { presentTurn } from "../../../../src/base/time/turns.js";
import { createNode, memoryTransport, type Node, sendToNode, type StartContext } from "../../../../src/index.js";
import { seededRandom } from "../../../../src/testing/world/prng.js";
import { SimulatedClock } from "../../../../src/testing/world/simulated-clock.js";
import { Lane } from "../../../../src/events/lane.js";
import { Reporter } from "../../../../src/tree/node/heartbeat/reporter.js";
import { forever } from "../../node/kit.js";
import { decisionsOf, only } from "../kit.js";

const IDS = Array.from({ length: 500 }, (_, index) => `c${index}`);
/** A slice that runs at once, and one that has waited. */
const TURN_MAX = 200;

/** The clock of a process that can stand still. As in Node.js, its due timers then run before its deferred jobs. */
class StallingClock extends SimulatedClock {
  readonly #dueTimers = new Map<Timer, () => void>();
  readonly #deferred: (() => void)[] = [];
  #isStalled = false;

  override setTimeout(callback: () => void, delayMs: number): Timer {
    const fire = (): unknown => (this.#isStalled ? this.#dueTimers.set(timer, callback) : callback());
    const timer: Timer = super.setTimeout(fire, delayMs);
    return timer;
  }

  override clearTimeout(timer: Timer): void {
    this.#dueTimers.delete(timer);
    super.clearTimeout(timer);
  }

  override defer(callback: () => void): void {
    super.setTimeout(() => (this.#isStalled ? this.#deferred.push(callback) : callback()), 0);
  }

  async stall(ms: number): Promise<void> {
    this.#isStalled = true;
    await this.advance(ms);
    this.#isStalled = false;
    for (const callback of this.#dueTimers.values()) callback();
    this.#dueTimers.clear();
    for (const callback of this.#deferred.splice(0)) callback();
  }
}

async function family(options: Partial<Parameters<typeof createNode>[0]> = {}) {
  const clock = new StallingClock();
  const here = { clock, transport: memoryTransport({ clock }), random: seededRandom(1), logger: "silent" } as const;
  const nodes = new Map<string, Node>();
  const onStart = vi.fn<(id: string) => void>();
  const start = ({ id, path }: StartContext): Node => {
    onStart(id);
    const node = createNode({ ...here, path, commands: { hang: forever } });
    nodes.set(id, node);
    return node;
  };
  const root = createNode({ ...here, path: "root", supervision: { template: { start } }, ...options });
  const decisions = decisionsOf(root);
  await root.start();
  await clock.advance(100);
  const startAll = (): Promise<unknown>[] => IDS.map((id) => root.startChild({ id }).catch((error: unknown) => error));
  return { clock, root, nodes, decisions, onStart, startAll };
}

/** Counts something in each event-loop iteration. */
function turnCounter(clock: SimulatedClock) {
  const counts = new Map<number, number>();
  return {
    note: (): void => void counts.set(presentTurn(clock), (counts.get(presentTurn(clock)) ?? 0) + 1),
    most: (): number => Math.max(...counts.values()),
    total: (): number => [...counts.values()].reduce((sum, count) => sum + count, 0),
  };
}

describe("after a stall", () => {
  it("busy children report a slice at a time, and all of them go on reporting", async () => {
    const { clock, root, startAll } = await family();
    void Promise.all(startAll());
    await clock.advance(1_000);
    for (const id of IDS) void root.tryCommand(id, "hang", null);
    await clock.advance(1_000);
    const beats = turnCounter(clock);
    using beat = vi.spyOn(Reporter.prototype, "beat").mockImplementation(beats.note);
    await clock.stall(3_000);
    await clock.advance(0);
    expect(beats.total()).toBe(IDS.length);
    expect(beats.most()).toBeLessThanOrEqual(TURN_MAX);
    beat.mockRestore();
    await clock.advance(10_000);
    for (const id of IDS) expect(root.child(id)?.ageMs).toBeLessThanOrEqual(2_000);
  });

  it("events for absent children are tried again a slice at a time", async () => {
    const greet = enqueueActions(({ enqueue }) => {
      for (const id of IDS) enqueue(sendToNode(id, { type: "hello" }) as never);
    });
    const { clock, root } = await family({ machine: createMachine({ after: { 1_000: { actions: greet } } }) });
    for (const id of IDS) await root.startChild({ id, remote: true });
    await clock.advance(2_000);
    const calls = turnCounter(clock);
    using call = vi.spyOn(Lane.prototype, "run").mockImplementation(calls.note);
    await clock.stall(1_000);
    await clock.advance(0);
    expect(call).toHaveBeenCalledTimes(IDS.length);
    expect(calls.most()).toBeLessThanOrEqual(TURN_MAX);
  });

  it("crashed children restart a slice at a time", async () => {
    const { clock, nodes, decisions, onStart, startAll } = await family();
    void Promise.all(startAll());
    await clock.advance(1_000);
    for (const node of nodes.values()) node.fail("the power is out");
    await clock.advance(50);
    const starts = turnCounter(clock);
    onStart.mockImplementation(starts.note);
    await clock.stall(1_000);
    await clock.advance(1_000);
    expect(only(decisions, "ready")).toHaveLength(2 * IDS.length);
    expect(starts.most()).toBeLessThanOrEqual(TURN_MAX);
  });

  it("a child that had just failed is restarted by its supervisor, and does not go on by itself", async () => {
    const { clock, root, nodes, decisions } = await family();
    void root.startChild({ id: "one" });
    await clock.advance(1_000);
    const first = nodes.get("one") as Node;
    first.fail("the power is out");
    await clock.stall(6_000);
    await clock.advance(20_000);
    expect(only(decisions, "restarting")).toHaveLength(1);
    expect(await first.ended).toBe("failed");
    expect(nodes.get("one")?.state).toBe("SYNCHRONIZED");
  });
});

describe("many calls of startChild at once", () => {
  it("start a slice at a time, in their order, each in its caller's context", async () => {
    const { clock, root, onStart } = await family();
    const storage = new AsyncLocalStorage<string>();
    const starts = turnCounter(clock);
    const contexts: unknown[] = [];
    onStart.mockImplementation(() => {
      starts.note();
      contexts.push(storage.getStore());
    });
    const started = Promise.all(IDS.map((id) => storage.run(id, () => root.startChild({ id }))));
    await clock.advance(1_000);
    expect((await started).map(({ id }) => id)).toEqual(IDS);
    expect(contexts).toEqual(IDS);
    expect(starts.most()).toBeLessThanOrEqual(TURN_MAX);
  });

  it("reject for a waiting child that is terminated, and share the start of one that is used", async () => {
    const { clock, root, nodes, startAll } = await family();
    const outcomes = startAll();
    const terminated = root.terminateChild("c499");
    const used = root.startChild({ id: "c498" }, { ifExists: "use" });
    await clock.advance(1_000);
    await terminated;
    expect(await outcomes[499]).toMatchObject({ code: "CHILD_NOT_STARTED" });
    expect(await used).toEqual(await outcomes[498]);
    expect(nodes.has("c499")).toBe(false);
  });

  it("all settle when their parent stops", async () => {
    const { clock, root, nodes, startAll } = await family();
    const outcomes = startAll();
    const stopped = root.stop();
    await clock.advance(11_000);
    await stopped;
    for (const outcome of await Promise.all(outcomes)) expect(outcome).toBeInstanceOf(Error);
    for (const node of nodes.values()) expect(node.state).toBe("DISCONNECTED");
  });
});
