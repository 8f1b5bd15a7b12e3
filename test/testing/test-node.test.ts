/** `testNode` passes a correct service, and reports each planted bug as a short path. */
import assert from "node:assert/strict";
import { afterEach, describe, expect, expectTypeOf, it, vi } from "vitest";
import { assign, createMachine, fromCallback, fromPromise, type InspectionEvent, sendParent, setup } from "xstate";
import { createNode, type Logger, nodeDocument, type NodeDocumentEvent, sendToNode } from "../../src/index.js";
import { type Here, type MachineSituation, testNode } from "../../src/testing/index.js";

afterEach(() => void vi.useRealTimers().restoreAllMocks());

type Bug = "ignoresPlanWhileDown" | "forwardsWhileDown" | "givesUp" | "tellsNoParent" | "throwsAtStop";

const socket = fromCallback(() => {
  throw new Error("the real socket was opened");
});

/** Links a socket with one child for each meter of the parent's plan. */
function gatewayMachine(bug?: Bug) {
  const forward = sendToNode("m1", { type: "reading" });
  return setup({
    types: {
      context: {} as { meters: string[]; attempts: number },
      events: {} as NodeDocumentEvent<string[]> | { type: "opened" | "closed" | "reading" | "unused" },
    },
    actors: { nodeDocument, socket },
  }).createMachine({
    context: { meters: [], attempts: 0 },
    invoke: { src: "nodeDocument" },
    on: { "node.document": { actions: assign({ meters: ({ event }) => event.document }) } },
    initial: "linked",
    states: {
      linked: {
        invoke: { src: "socket" },
        on: { closed: { target: "down", actions: bug === "tellsNoParent" ? [] : sendParent({ type: "lost" }) } },
        initial: "opening",
        states: {
          opening: { on: { opened: "open" } },
          open: { entry: assign({ attempts: 0 }), on: { reading: { actions: forward as never }, unused: "opening" } },
        },
      },
      down: {
        exit: assign({ attempts: ({ context }) => context.attempts + 1 }),
        on: {
          ...(bug === "ignoresPlanWhileDown" && { "node.document": {} }),
          ...(bug === "forwardsWhileDown" && { reading: { actions: forward as never } }),
        },
        after: {
          1_000: [
            { guard: ({ context }) => bug !== "givesUp" || context.attempts < 5, target: "linked" },
            { target: "dead" },
          ],
        },
      },
      dead: { type: bug === "givesUp" ? "atomic" : "final" },
    },
  });
}

function testGateway(bug?: Bug, { logger, seed = 1 }: { logger?: Logger; seed?: number } = {}) {
  const create = (here: Here) => {
    const node = createNode({
      path: "grid.gateway",
      ...here,
      ...(logger && { logger }),
      machine: gatewayMachine(bug),
      supervision: { template: { machine: createMachine({}) } },
      machineOptions: {
        children: ({ context }) => context.meters.map((id: string) => ({ id })),
        reported: ({ context }) => context.meters.length,
        trouble: (snapshot) => (snapshot.matches("linked") ? null : "no link"),
      },
    });
    if (bug === "throwsAtStop") node.onStop("flush", () => assert.fail("the flush has failed"));
    return node;
  };
  return testNode<ReturnType<typeof gatewayMachine>>(create, {
    seed,
    documents: [["m1", "m2"], ["m1"]],
    events: [{ type: "reading" }],
    invocations: { socket: [{ event: { type: "opened" } }, { event: { type: "closed" } }] },
    check(node, { view, before, event, document = [], children, reported, trouble, sent, hasStopped }) {
      expectTypeOf(document).toEqualTypeOf<string[]>();
      expectTypeOf(view.context.attempts).toEqualTypeOf<number>();
      if (hasStopped || node.state !== "SYNCHRONIZED") return;
      assert.deepEqual(children, document, "the children follow the plan");
      assert.equal(reported, document.length);
      assert.equal(trouble === null, typeof view.value === "object");
      const targets = sent.map(({ to }) => to);
      if (event?.type === "closed") assert.deepEqual(targets, ["parent"], "the parent hears of a loss");
      if (before?.value === "down") assert.deepEqual(targets, [], "nothing is sent while down");
    },
  });
}

it("passes a correct service, also under fake timers, and lists what no sample reaches", async () => {
  vi.useFakeTimers();
  const report = await testGateway();
  expect(report).toMatchObject({ unreached: ["dead"], deadEnds: [] });
  expect(report.untaken).toEqual(["linked.open: unused → linked.opening", "down: after 1 s → dead"]);
});

it.each<[Bug, string, number]>([
  ["ignoresPlanWhileDown", "the children follow the plan", 3],
  ["forwardsWhileDown", "nothing is sent while down", 3],
  ["tellsNoParent", "the parent hears of a loss", 2],
  ["throwsAtStop", "the flush has failed", 2],
])("finds the bug %s", async (bug, reason, stepsMax) => {
  const error = await testGateway(bug).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({ name: "NodeTestError", reason: expect.stringContaining(reason) });
  expect((error as { path: string[] }).path.length).toBeLessThanOrEqual(stepsMax);
});

it("lists a state that only a growing count reaches as a dead end", async () => {
  expect(await testGateway("givesUp")).toMatchObject({ unreached: [], deadEnds: ["dead"] });
});

it("reports the path in the user's words, the seed and the line of the check", async () => {
  await expect(testGateway("tellsNoParent", { seed: 7 })).rejects.toThrow(
    /\(seed 7\):\n {2}1\. start → linked\.opening\n {2}2\. socket sends closed → down\n.*hears of a loss[^]*\nat .*test-node\.test\.ts:\d+/,
  );
});

it("logs nothing while it shortens a path", async () => {
  const crashes: unknown[] = [];
  const logger = { debug() {}, info() {}, warn() {}, error: ({ event }: { event?: string }) => crashes.push(event) };
  const warn = vi.spyOn(process, "emitWarning");
  const crash = (): never => assert.fail("boom");
  const states = { a: { on: { go: "b" } }, b: { on: { go: "c" } }, c: { on: { go: { actions: crash } } } };
  const machine = createMachine({ initial: "a", states });
  const create = (here: Here) => createNode({ path: "a", ...here, logger, machine });
  await expect(testNode(create, { events: [{ type: "go" }] })).rejects.toThrow("boom");
  expect(crashes.filter((event) => event === "machine.crashed")).toHaveLength(1);
  expect(warn).not.toHaveBeenCalled();
});

it("tells the check which outcome or timer a step was, and still feeds the node's inspector", async () => {
  const seen = new Set<string>();
  const inspected = new Set<string>();
  const machine = setup({ actors: { ask: fromPromise(async () => 0) } }).createMachine({
    initial: "asking",
    states: {
      asking: { invoke: { src: "ask", onDone: "resting", onError: "resting" } },
      resting: { after: { 600_000: "asking" } },
    },
  });
  const inspect = (event: InspectionEvent): void => void ("event" in event && inspected.add(event.event.type));
  await testNode((here) => createNode({ path: "a", ...here, machine, inspect }), {
    invocations: { ask: [{ output: 7 }, { error: "no" }] },
    check: (_, { outcome, delayMs }) => seen.add(JSON.stringify({ outcome, delayMs })),
  });
  expect([...seen].toSorted()).toEqual([
    '{"delayMs":600000}',
    '{"outcome":{"name":"ask","error":"no"}}',
    '{"outcome":{"name":"ask","output":7}}',
    "{}",
  ]);
  expect([...inspected].join()).toContain("xstate.after.600000");
});

it("brings each setback and the stop in each state", async () => {
  const seen = new Set<string>();
  const machine = createMachine({ initial: "a", states: { a: { on: { go: "b" } }, b: { on: { go: "a" } } } });
  const children = [{ id: "pump", machine: createMachine({}) }];
  await testNode((here) => createNode({ path: "plant.line", ...here, machine, children }), {
    events: [{ type: "go" }],
    check(node, { view, hasStopped }: MachineSituation) {
      const setback = hasStopped ? "stop" : node.status.reasons.join();
      if (setback !== "") seen.add(`${view.value} ${setback}`);
    },
  });
  expect([...seen]).toEqual(
    expect.arrayContaining(["a children", "a stop", "a uplink", "b children", "b stop", "b uplink"]),
  );
});

describe("rejects", () => {
  const create = (here: Here) => createNode({ path: "grid", ...here, machine: gatewayMachine() });
  const invocations = { socket: [] };

  it.each<[object, RegExp]>([
    [{ invocations: { sockets: [] } }, /invocations must be named as the machine's actors \(nodeDocument, socket\)/],
    [{ invocations, events: [{ type: "readings" }] }, /events must be events that the machine handles/],
    [{ invocations, events: ["reading"] }, /events\[0\] must be an object/],
    [{ invocations: { socket: [{ type: "opened" }] } }, /invocations.socket must be a list of what/],
    [{ invocations, documents: [[]] }, /documents must be left out for a root/],
    [{ invocations, checks() {} }, /checks/],
  ])("the options %j", async (options, text) => {
    await expect(testNode(create, options)).rejects.toThrow(text);
  });

  it("a node without a machine", async () => {
    await expect(testNode((here) => createNode({ path: "a", ...here }))).rejects.toThrow("use nodePaths");
  });

  it("a model beyond maxStates, and names the field that grows", async () => {
    const count = assign({ total: ({ context }: { context: { total: number } }) => context.total + 1 });
    const ring = Array.from({ length: 30 }, (_, at) => [
      `s${at}`,
      { on: { go: { target: `s${(at + 1) % 30}`, actions: count } } },
    ]);
    const machine = createMachine({
      context: { mode: "a", total: 0 },
      initial: "s0",
      states: Object.fromEntries(ring),
    });
    const testing = testNode((here) => createNode({ path: "a", ...here, machine }), {
      events: [{ type: "go" }],
      maxStates: 20,
    });
    await expect(testing).rejects.toThrow(/more than 20, and context\.total grows/);
  });
});

it("a failing path has no arrow after a step that shows no state, and still replays", async () => {
  const machine = createMachine({ on: { ring: {} } });
  const check = (): void => assert.fail("wrong");
  const test = (options: object) =>
    testNode((here) => createNode({ path: "bell", ...here, machine }), { check, ...options });
  const replay = await test({}).then(String, (error: Error) => error.message);
  expect(replay).toMatch(/^ {2}1\. start$/m);
  await expect(test({ replay })).rejects.toThrow(replay);
});
