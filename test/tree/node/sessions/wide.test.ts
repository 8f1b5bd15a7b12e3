/** Among more than 500 children, what only waits in front of the parent is not repeated. What was lost still is. */
import { describe, expect, test } from "vitest";
import { type Carried, countOf, PROCESSES, wideTree } from "../wide-kit.js";

const COUNT = 600;
/** One frame of each child then takes 360 ms. */
const READ_MS = 0.6;

type Tree = Awaited<ReturnType<typeof wideTree>>;

async function askAll({ hub, settle }: Tree): Promise<number> {
  const outcomes = await settle(hub.fanOut("*", "stock").outcomes);
  return outcomes.filter(({ status }) => status === "completed").length;
}

/** The time that the work takes if the first process misses what the parent sends in its first 20 ms. */
async function msWithLoss({ world, settle }: Tree, work: () => Promise<unknown>): Promise<number> {
  const startMs = world.clock.now();
  world.network.cut(["hub"], ["host0"]);
  world.clock.setTimeout(() => world.network.heal(), 20);
  await settle(work());
  return world.clock.now() - startMs;
}

function withAcks(frames: readonly Carried[]): readonly Carried[] {
  return frames.filter(({ messages }) =>
    messages.some((each) => each.kind === "heartbeat.acks" && each.acks.length > 0),
  );
}

const isBroadcast = ({ subject }: Carried): boolean => subject.includes(".all.");

describe("a parent that needs longer than a timeout to read", () => {
  test("gets each answer to a call to all once, and sends the call once", async () => {
    const tree = await wideTree({ count: COUNT, readMs: READ_MS });
    expect(await askAll(tree)).toBe(COUNT);
    await tree.world.run(2_000);
    expect(countOf("command.run", tree.written)).toBe(1);
    expect(countOf("complete.command", tree.read)).toBe(COUNT);
  });

  test("gets reports that all children send together once", async () => {
    const { world, children, read } = await wideTree({ count: COUNT, readMs: READ_MS });
    for (const child of children) child.report("sold");
    await world.run(2_000);
    expect(countOf("status.data", read)).toBe(COUNT);
  });

  test("sends a call of its own to each child once", async () => {
    const { hub, children, written, settle } = await wideTree({ count: COUNT, readMs: READ_MS });
    await settle(Promise.all(children.map(({ path }) => hub.call(path, "stock", null))));
    expect(countOf("command.run", written)).toBe(COUNT);
  });
});

describe("what was lost is repeated after 200 ms", () => {
  test("for a single call, also just after a call to all", async () => {
    const tree = await wideTree({ count: COUNT });
    await askAll(tree);
    expect(await msWithLoss(tree, () => tree.hub.call("hub.c0", "stock", null))).toBeLessThan(220);
  });

  test("for a call to all that few children have missed", async () => {
    const tree = await wideTree({ count: COUNT });
    expect(await msWithLoss(tree, () => tree.hub.fanOut("*", "stock").outcomes)).toBeLessThan(220);
  });
});

test("frequent broadcasts delay a child's lost message only by the slack", async () => {
  const { world, hub, children } = await wideTree({ count: COUNT });
  const [child] = children;
  let isReported = false;
  hub.on("child.reported", () => (isReported = true));
  world.network.cut(["host0"], ["hub"]);
  child?.report("sold");
  await world.run(20);
  world.network.heal();
  for (let version = 0; version < 3; version++) {
    hub.synchronize({ version });
    await world.run(100);
  }
  expect(isReported).toBe(true);
});

test("links with much jitter make no backlog", async () => {
  const { world, children, written } = await wideTree({ count: COUNT });
  world.network.setFaults({ minDelayMs: 20, maxDelayMs: 150 });
  // The new delay counts as lateness until it has become usual.
  await world.run(6_000);
  written.length = 0;
  for (const child of children) {
    child.report("sold");
    await world.run(5);
  }
  const holds = written.flatMap(({ messages }) => messages).filter((each) => "holdMs" in each && each.holdMs !== 0);
  expect(holds).toEqual([]);
});

describe("answers to a call to all are acknowledged", () => {
  test("by one frame for each connection", async () => {
    const tree = await wideTree({ count: COUNT });
    await askAll(tree);
    await tree.world.run(2_000);
    expect(withAcks(tree.written).map(isBroadcast)).toEqual(Array.from({ length: PROCESSES }, () => false));
    expect(countOf("complete.command", tree.read)).toBe(COUNT);
  });

  test("by one broadcast under confine, where no child is trusted to pass them on", async () => {
    const tree = await wideTree({ count: COUNT, parent: { confine: () => ({}) } });
    await askAll(tree);
    await tree.world.run(2_000);
    expect(withAcks(tree.written).map(isBroadcast)).toEqual([true]);
    expect(countOf("complete.command", tree.read)).toBe(COUNT);
  });

  test("although the child that was to pass them on has stopped", async () => {
    const tree = await wideTree({ count: COUNT });
    await askAll(tree);
    await tree.settle(Promise.all(tree.children.slice(-PROCESSES).map((child) => child.stop())));
    await tree.world.run(2_000);
    expect(countOf("complete.command", tree.read)).toBe(COUNT);
  });
});
