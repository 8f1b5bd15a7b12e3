/** The work that a supervisor's stop costs for each child in its process. It is counted, not timed. */
import { afterEach, expect, test, vi } from "vitest";
import { createMachine } from "xstate";
import { coordinationMachine } from "../../../machines/node/coordination.js";
import { createNode, type Node, type StartContext } from "../../../src/index.js";
import { ChildSession } from "../../../src/tree/node/children/child-session.js";
import { MachineHistory } from "../../../src/machine-nodes/views/history.js";
import { Uplink } from "../../../src/tree/node/parent/uplink.js";
import { record, World } from "../node/kit.js";

type Add = (parent: Node, id: string) => Promise<unknown>;

const machine = createMachine({ initial: "online", states: { online: {} } });
const start = ({ path, transport, clock, random }: StartContext): Node =>
  createNode({ path, transport, clock, random });

afterEach(() => void vi.restoreAllMocks());

async function workOfStop(size: number, add: Add) {
  const world = new World();
  const { broker: transport, clock, random } = world;
  const shop = createNode({ path: "shop", transport, clock, random });
  await world.up(shop);
  await world.settle(Promise.all(Array.from({ length: size }, (_, index) => add(shop, `c${index}`))));
  await world.run(200);

  const steps = vi.spyOn(coordinationMachine, "transition");
  const views = vi.spyOn(MachineHistory.prototype, "sendable");
  const encodedNotices = vi.spyOn(transport, "publish");
  const framesDown = vi.spyOn(ChildSession.prototype, "publish");
  const framesUp = vi.spyOn(Uplink.prototype, "publish");
  const dropped = record(shop, "message.dropped");
  const exits = record(shop, "child.exited");
  // The children stop one by one, and none waits for a timer: this is virtual time.
  await world.settle(shop.stop(), 100);

  expect(exits.map(({ exit }) => exit.kind)).toEqual(Array.from({ length: size }, () => "shutdown"));
  const work = {
    stepsPerChild: steps.mock.calls.filter(([, , { id }]) => id !== "shop").length / size,
    views: views.mock.calls.length,
    encodedNotices: encodedNotices.mock.calls.length,
    dropped: dropped.length,
    framesPerChild: (framesDown.mock.calls.length + framesUp.mock.calls.length) / size,
  };
  vi.restoreAllMocks();
  return work;
}

test.each<[string, Add]>([
  ["node", (parent, id) => parent.startChild({ id, start })],
  ["machine", (parent, id) => parent.startChild({ id, machine })],
])("a stop costs each idle %s child one order and one farewell", async (_, add) => {
  // The step is the shutdown. A child's actor that nobody has read does without XState's stop.
  const work = { stepsPerChild: 1, views: 0, encodedNotices: 0, dropped: 0, framesPerChild: 2 };
  expect(await workOfStop(20, add)).toEqual(work);
  expect(await workOfStop(40, add)).toEqual(work);
});
