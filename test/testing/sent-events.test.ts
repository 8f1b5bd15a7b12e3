/** What the testing tools show of `sendToNode` and `sendToActor`. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, liveKind, sendToActor, sendToRoom } from "../../src/app.js";
import { createNode, machineAt, sendToNode } from "../../src/index.js";
import { type SentEvent, testActor, testApp, testNode } from "../../src/testing/index.js";
import { quiet } from "../actors/live/kit.js";
import { CREATE, note, receivers, sender } from "../actors/sending/kit.js";

const { live, durable, machine: site, heard } = receivers();
const toAll = [sendToNode("site", note), sendToActor(durable, "d", note, CREATE), sendToActor(live, "l", note)];
const states = { a: { on: { go: { target: "b", actions: toAll } } }, b: { on: { go: "c" } }, c: {} };
const machine = createMachine({ initial: "a", states } as never);
const events = [{ type: "go", n: 1 }];
const SENT = ["bill/d", "site", "socket/l"].map((to) => ({ to, event: { type: "note", n: 1 } }));

type Messages = Readonly<Record<"sent" | "sentSoFar", readonly SentEvent[]>>;

const sorted = (sent: readonly SentEvent[]) => sent.toSorted((a, b) => a.to.localeCompare(b.to));

/** Notes the messages of the first step that has reached each state. */
function recorder() {
  const seen: Record<string, Messages> = {};
  const see = (state: unknown, { sent, sentSoFar }: Messages): void => {
    seen[state as string] ??= { sent: sorted(sent), sentSoFar: sorted(sentSoFar) };
  };
  return { seen, see };
}

const BY_STATE = { b: { sent: SENT, sentSoFar: SENT }, c: { sent: [], sentSoFar: SENT } };

it("testNode shows its check the events for nodes and for both kinds of actors", async () => {
  const { seen, see } = recorder();
  const children = [{ id: "site", machine: createMachine({}) }];
  await testNode((here) => createNode({ path: "shop", ...here, machine, children }), {
    events,
    check: (_, situation) => see(situation.view.value, situation),
  });
  expect(seen).toMatchObject(BY_STATE);
});

it("testActor shows its check the same, and repeats none after a fault", async () => {
  const { seen, see } = recorder();
  await testActor(actorKind("sender", machine), { events, check: (view) => see(view.value, view) });
  expect(seen).toMatchObject(BY_STATE);
});

it("leaves sendToRoom out of sent", async () => {
  const counts = new Set<number>();
  const broadcaster = sender(sendToRoom(live, "all", note));
  const count = ({ sentSoFar }: Messages): void => void counts.add(sentSoFar.length);
  await testNode((here) => createNode({ path: "shop", ...here, machine: broadcaster }), {
    events,
    check: (_, situation) => count(situation),
  });
  await testActor(actorKind("sender", broadcaster), { events, check: count });
  expect([...counts]).toEqual([0]);
});

it("testApp delivers the events of all three kinds of machines to all three", async () => {
  const toSite = sendToNode(({ event }) => event["site"] as string, note);
  const sending = sender(toSite, ...toAll.slice(1));
  const [liveSender, durableSender] = [liveKind("liveSender", sending), actorKind("durableSender", sending)];
  const children = [
    { id: "site", machine: site },
    { id: "child", machine: sending },
  ];
  await using app = await testApp({ name: "shop", actors: [durable, durableSender], children, logger: quiet });
  const go = (n: string) => ({ type: "go", n, site: `${app.node.path}.site` });
  await app.live.of(live).start("l");
  await machineAt(app.node, `${app.node.path}.child`).send(go("child"));
  await (await app.live.of(liveSender).start("a")).send(go("live"));
  await app.actors.of(durableSender).send("a", go("durable"), CREATE);
  await app.pass(0);
  const senders = Object.values(heard).map((list) => (list as string[]).toSorted());
  expect(senders).toEqual(Array.from({ length: 3 }, () => ["child", "durable", "live"]));
});
