/** What the table of access rules does not show of sends to actors: the rule's argument, the log, and the ends of nodes. */
import { expect, it, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { callLive, sendToActor, sendToRoom } from "../../../src/app.js";
import { createNode, machineAt, type PassingCall, type StartContext } from "../../../src/index.js";
import { CREATE, note, receivers, sender } from "../../actors/sending/kit.js";
import { nodeChild, Shop } from "./shop.js";

const HOME = "shop.replicas.home";
const DESK = `${HOME}.desk`;

/** A replica whose child `desk` has the options, and the children `a` and `b`. Each sends in all three ways. */
async function start(options: object, ofReplica: object = {}) {
  const shop = new Shop();
  const { heard, durable, live } = receivers();
  const machine = sender(
    sendToActor(durable, "x", note, CREATE),
    sendToActor(live, "x", note),
    sendToRoom(live, "hall", note),
  );
  const desk = nodeChild("desk", { children: ["a", "b"].map((id) => ({ id, machine })), ...options });
  const app = await shop.replica("home", { actors: [durable], children: [desk], node: ofReplica });
  await shop.settle(
    app.live
      .of(live)
      .start("x")
      .then((member) => member.join("hall")),
  );
  const tell = async (id: string, type = "go"): Promise<void> => {
    await shop.settle(machineAt(shop.root, `${DESK}.${id}`).send({ type, n: id }));
    await shop.world.run(500);
  };
  return { shop, app, heard, live, machine, tell };
}

it("asks the rule once for each send, with the sender, the replica and the operation", async () => {
  const authorize = vi.fn(() => true);
  const { tell, heard } = await start({ authorize });
  await tell("a", "finish");
  const names = ["ft.actor.bill.send", "ft.live.send", "ft.live.relay"];
  expect(authorize.mock.calls).toEqual(names.map((name) => [{ caller: `${DESK}.a`, path: HOME, name }]));
  expect(heard).toMatchObject({ durable: ["a"], live: ["a", "a"] });
});

it.each([
  ["ft.actor.bill.send", "live.messageLost", { durable: [], live: ["a", "a"] }],
  ["ft.live.send", "machine.dropped", { durable: ["a"], live: ["a"] }],
  ["ft.live.relay", "live.broadcastLost", { durable: ["a"], live: ["a"] }],
])("drops only the send that the rule denies as %s, and logs %s", async (denied, event, expected) => {
  const { shop, tell, heard } = await start({
    authorize: ({ name }: PassingCall) => name !== denied,
  });
  await tell("a");
  expect(heard).toMatchObject(expected);
  expect(shop.logged(event)).toHaveLength(1);
  expect(shop.logged("call.forbidden")).toMatchObject([{ path: DESK, caller: `${DESK}.a`, name: denied }]);
});

it("fails a denied callLive with FORBIDDEN", async () => {
  const { shop, app, live } = await start({});
  const onError = { actions: assign({ code: ({ event }) => (event["error"] as { code: string }).code }) };
  const invoke = { src: callLive(live), input: { id: "x", event: { type: "note" } }, onError };
  const children = [{ id: "c", machine: createMachine({ context: {}, invoke } as never) }];
  await shop.settle(app.node.startChild(nodeChild("locked", { authorize: () => false, children })));
  await shop.world.run(500);
  expect((await shop.settle(machineAt(app.node, `${HOME}.locked.c`).get())).context).toEqual({ code: "FORBIDDEN" });
});

it("lets only the child through that confine trusts, and names the other one", async () => {
  const confine = (id: string) => (id === "a" ? "trusted" : { calls: ["*"] });
  const { shop, tell, heard } = await start({ confine });
  for (const id of ["b", "a"]) await tell(id);
  expect(heard).toMatchObject({ durable: ["a"], live: ["a", "a"] });
  expect(shop.logged("child.rejected")).toMatchObject([{ path: DESK, child: `${DESK}.b` }]);
});

it("asks every rule on the way", async () => {
  const authorize = ({ caller }: PassingCall) => caller === `${DESK}.a`;
  const { tell, heard } = await start({ authorize: () => true }, { authorize });
  for (const id of ["b", "a"]) await tell(id);
  expect(heard).toMatchObject({ durable: ["a"], live: ["a", "a"] });
});

it("warns of each kind of send that the replica's own rule denies, and names the sender and the rule", async () => {
  const { shop, tell, heard } = await start({}, { authorize: () => false });
  await tell("a");
  expect(heard).toMatchObject({ durable: [], live: [] });
  expect(shop.warnings.filter((message) => message.includes(`${HOME} does not let ${DESK}.a call`))).toHaveLength(3);
});

it("keeps denying a child that outlives the node with the rule", async () => {
  const { shop, app, heard, machine } = await start({});
  let place!: Omit<StartContext, "path">;
  const startGate = (context: StartContext) => {
    place = context;
    return nodeChild("gate", { authorize: () => false }).start(context);
  };
  await shop.settle(app.node.startChild({ id: "gate", start: startGate }));
  const { transport, clock, random } = place;
  const joined = createNode({ path: `${HOME}.gate.joined`, transport, clock, random, machine, autonomous: true });
  await shop.settle(joined.start());
  await shop.settle(app.node.terminateChild("gate"));
  await shop.settle(machineAt(joined, joined.path).send({ type: "go", n: 1 }));
  await shop.world.run(500);
  expect(heard).toMatchObject({ durable: [], live: [] });
  expect(shop.logged("live.messageLost")).toHaveLength(1);
});
