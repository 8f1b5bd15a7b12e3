/** Which results of events a machine's node keeps, and that no event runs twice because one was forgotten. */
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { describe, expect, test } from "vitest";
import { assign, createMachine } from "xstate";
import { createNode, machineAt, memoryTransport, sendToNode } from "../../src/index.js";
import { completed, type Outcome, uncompleted } from "../../src/tree/calls/call.js";
import { callIdOf } from "../../src/tree/calls/call-ids.js";
import { KnownCalls } from "../../src/tree/calls/known-calls.js";
import { RecentSteps } from "../../src/machine-nodes/views/recent-steps.js";
import { MACHINE_SEND } from "../../src/tree/protocol/machine-events.js";
import { stage } from "./stage.js";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

function heapBytes(): number {
  collect();
  return process.memoryUsage().heapUsed;
}

const ADD = { type: "add" };

function counter(onAdd: () => void = () => {}, note = "") {
  return createMachine({
    context: { count: 0, note },
    on: { add: { actions: [assign({ count: ({ context }) => context.count + 1 }), onAdd] } },
  });
}

async function bankWithCounter(onAdd?: () => void) {
  const children = [{ id: "counter", machine: counter(onAdd) }];
  const bank = createNode({ path: "bank", transport: memoryTransport(), logger: "silent", children });
  await bank.start();
  await bank.until("SYNCHRONIZED");
  const handle = machineAt(bank, "bank.counter");
  const addOften = async (times: number): Promise<void> => {
    for (let done = 0; done < times; done++) await handle.send(ADD);
  };
  return { bank, handle, addOften, [Symbol.asyncDispose]: () => bank.stop() };
}

describe("an event from a parent in the same thread", () => {
  test("leaves nothing behind", async () => {
    await using tree = await bankWithCounter();
    await tree.addOften(3_000);
    const before = heapBytes();
    await tree.addOften(5_000);
    // A kept result takes over 300 bytes.
    expect((heapBytes() - before) / 5_000).toBeLessThan(100);
  });

  test("is rejected if an event of another type has had its commandId", async () => {
    await using tree = await bankWithCounter();
    await tree.handle.send({ type: "open" }, { commandId: "visitor-17" });
    await expect(tree.handle.send(ADD, { commandId: "visitor-17" })).rejects.toThrow("that of the event open");
  });

  test("runs once if it has a commandId", async () => {
    await using tree = await bankWithCounter();
    await tree.addOften(3);
    await tree.handle.send(ADD, { commandId: "visitor-17" });
    await tree.addOften(8);
    expect((await tree.handle.send(ADD, { commandId: "visitor-17" })).context).toMatchObject({ count: 4 });
  });

  test("runs once if its caller gave up as the answer came, and repeats it with the generated id", async () => {
    const caller = new AbortController();
    const others: Promise<unknown>[] = [];
    let adds = 0;
    const giveUp = (): void => {
      adds++;
      if (adds !== 4) return;
      // The next event, the cancel and the acknowledgement of the late answer travel in one frame.
      others.push(tree.bank.command("counter", MACHINE_SEND, ADD));
      caller.abort();
    };
    await using tree = await bankWithCounter(giveUp);
    await tree.addOften(3);
    const { commandId } = await tree.bank.tryCommand("counter", MACHINE_SEND, ADD, { signal: caller.signal });
    await Promise.all(others);
    await tree.addOften(3);
    await tree.handle.send(ADD, { commandId });
    expect(adds).toBe(8);
  });
});

test.for([
  ["child", "md", "md.quote", 400],
  // A parent keeps the id twice, because it passes the request on to its own handlers.
  ["parent", "md.quote", "md", 800],
] as const)(
  "an event of sendToNode to a %s in another process leaves only a small mark",
  async ([, from, to, bytesMax]) => {
    const { world, add } = stage();
    let adds = 0;
    const ticking = createMachine({
      initial: "waiting",
      states: { waiting: { after: { 50: { target: "waiting", reenter: true, actions: sendToNode(to, ADD) } } } },
    });
    add(from, { machine: ticking });
    add(to, { machine: counter(() => void adds++, "x".repeat(1_000)) });
    await world.run(50 * 1_500);
    const before = { adds, bytes: heapBytes() };
    await world.run(50 * 3_000);
    expect(adds - before.adds).toBeGreaterThan(2_900);
    // A kept view would take over 1,000 bytes. The limits leave room for newly compiled code.
    expect((heapBytes() - before.bytes) / (adds - before.adds)).toBeLessThan(bytesMax);
  },
);

describe("passing outcomes", () => {
  const PARENT = "k3j9x02mf8qa";
  const view = (): Outcome => completed(Uint8Array.of(1, 2, 3));

  function calls() {
    const known = new KnownCalls(10_000, 1 << 24);
    known.acknowledgedBy(PARENT);
    let count = 0;
    function end({ source = PARENT, outcome = view(), mayPass = true } = {}): string {
      const id = callIdOf(source, count++);
      known.add(id);
      known.ended(id, outcome, mayPass);
      return id;
    }
    function keptAfterAcknowledgement(...ids: string[]): boolean[] {
      known.acknowledgedBy(PARENT);
      return ids.map((id) => known.outcomeOf(id) !== undefined);
    }
    return { known, end, keptAfterAcknowledgement };
  }

  test("are forgotten when their source has acknowledged them", () => {
    const { end, keptAfterAcknowledgement } = calls();
    expect(keptAfterAcknowledgement(end(), end(), end())).toEqual([false, false, false]);
  });

  test.for([
    ["another call", { mayPass: false }],
    ["another caller", { source: "another0boot" }],
    ["a failure", { outcome: uncompleted("failed", "HANDLER_FAILED", "no") }],
  ] as const)("do not take the outcome of %s with them", ([, other]) => {
    const { end, keptAfterAcknowledgement } = calls();
    end();
    expect(keptAfterAcknowledgement(end(other), end())).toEqual([true, false]);
  });

  test("do not take another call with them that has ended alike", () => {
    const { end, keptAfterAcknowledgement } = calls();
    const outcome = completed(new Uint8Array());
    end({ outcome });
    expect(keptAfterAcknowledgement(end({ outcome, mayPass: false }))).toEqual([true]);
  });

  test("are kept when calls may be sent again", () => {
    const { known, end, keptAfterAcknowledgement } = calls();
    const before = end();
    known.expectRepeats();
    expect(keptAfterAcknowledgement(before, end())).toEqual([true, true]);
  });
});

describe("the recent steps", () => {
  function stepsAfter(count: number, keepsEvents: boolean): RecentSteps {
    const steps = new RecentSteps(3, keepsEvents);
    for (let n = 1; n <= count; n++) {
      const view = { value: { on: n < 4 ? "low" : "high" }, context: { n }, status: "active", tags: [] } as const;
      steps.add({ event: { type: "set", n }, view, isChange: true, isIgnored: false, sender: null }, 1_000 * n);
    }
    return steps;
  }

  test("are the latest ones, each with its own state, context and time", () => {
    const steps = stepsAfter(5, true);
    expect(steps.after(0).map(({ number, atMs, view }) => [number, atMs, view.value, view.context])).toEqual([
      [3, 3_000, { on: "low" }, { n: 3 }],
      [4, 4_000, { on: "high" }, { n: 4 }],
      [5, 5_000, { on: "high" }, { n: 5 }],
    ]);
    expect([steps.after(4).length, steps.after(9).length]).toEqual([1, 0]);
  });

  test("have an event's data only if operators may see it", () => {
    const events = [false, true].map((keepsEvents) => stepsAfter(1, keepsEvents).after(0)[0]?.event);
    expect(events).toEqual([{ type: "set" }, { type: "set", n: 1 }]);
  });
});
