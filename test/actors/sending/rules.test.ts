/** No sender gains access that `authorize` or `confine` denies it. */
import { describe, expect, it } from "vitest";
import { actors } from "../../../src/actors.js";
import { liveActors } from "../../../src/actors/live/live.js";
import { liveKind, sendToActor } from "../../../src/app.js";
import { createNode, nodeOf, type PassingCall, sendToNode, type StartContext } from "../../../src/index.js";
import { range } from "../cluster/kit.js";
import { quiet } from "../live/kit.js";
import { CREATE, note, sender, tree } from "./kit.js";

type Tree = Awaited<ReturnType<typeof tree>>;

const WAYS: readonly (readonly [string, "durable" | "live", (made: Tree) => unknown])[] = [
  ["sendToActor to a durable kind", "durable", ({ durable }) => sendToActor(durable, "x", note, CREATE)],
  ["sendToActor to a live kind", "live", ({ live }) => sendToActor(live, "x", note)],
  ["sendToActor to a live kind's name", "live", () => sendToActor("socket", "x", note)],
  [
    "a call through actors()",
    "durable",
    ({ durable }) =>
      (args: Parameters<typeof note>[0] & { readonly system: object }) =>
        void actors(nodeOf(args.system))
          .of(durable)
          .send("x", note(args), CREATE)
          .catch(() => {}),
  ],
];

const authorize = ({ caller }: PassingCall): boolean => caller?.endsWith(".bad") === false;
const confine = (id: string) => (id === "bad" ? {} : ("trusted" as const));

describe.each(WAYS)("%s", (_, receiver, actionOf) => {
  // A few children would make their calls themselves.
  const ids = ["good", "bad", ...range(9).map((n) => `idle${n}`)];
  const childrenOf = (made: Tree) => {
    const machine = sender(actionOf(made));
    return ids.map((id) => ({ id, machine }));
  };

  /** The permitted child goes first, and so leaves its routes behind. */
  async function whoArrives({ tell, heard }: Tree, parent: string): Promise<readonly unknown[]> {
    for (const type of ["go", "finish"]) for (const id of ["good", "bad"]) await tell(`${parent}.${id}`, type, id);
    return heard[receiver];
  }

  it.each([
    ["the host", { host: { authorize } }],
    ["the root", { root: { authorize } }],
    ["a root that allows direct routes", { root: { authorize, authorizeCacheMs: 60_000 } }],
  ])("obeys the authorize of %s", async (_where, options) => {
    const made = await tree(options);
    await made.add("site", { children: childrenOf(made) });
    expect(await whoArrives(made, "shop.site")).toEqual(["good", "good"]);
  });

  it.each([{ authorize }, { confine }])("obeys a rule of the parent: %o", async (rule) => {
    const made = await tree();
    await made.add("site", { ...rule, children: childrenOf(made) });
    expect(await whoArrives(made, "shop.site")).toEqual(["good", "good"]);
  });

  it("obeys an authorize in the middle of the tree", async () => {
    const made = await tree();
    await made.add("region", { authorize });
    await made.add("region.site", { children: childrenOf(made) });
    expect(await whoArrives(made, "shop.region.site")).toEqual(["good", "good"]);
  });

  it.each([{ authorize }, { confine }])("obeys a rule in the middle of one process: %o", async (rule) => {
    const made = await tree();
    const start = ({ path, transport, clock, random }: StartContext) =>
      createNode({ path, transport, clock, random, logger: quiet, ...rule, children: childrenOf(made) });
    await made.add("region", { children: [{ id: "site", start }] });
    expect(await whoArrives(made, "shop.region.site")).toEqual(["good", "good"]);
  });

  it("obeys a rule below a node that runs live actors", async () => {
    const made = await tree();
    const start = ({ path, transport, clock, random }: StartContext) =>
      createNode({ path, transport, clock, random, logger: quiet, confine, children: childrenOf(made) });
    const region = await made.add("region", { children: [{ id: "site", start }] });
    await made.cluster.settle(liveActors(region).of(made.live).start("y"));
    expect(await whoArrives(made, "shop.region.site")).toEqual(["good", "good"]);
  });

  it("is denied to the children of a confined node", async () => {
    const made = await tree({ root: { confine } });
    await made.add("bad", { children: childrenOf(made) });
    await made.tell("shop.bad.good", "go", 1);
    expect(made.heard[receiver]).toEqual([]);
  });

  it("obeys the authorize of a parent that is the host", async () => {
    const made = await tree();
    await made.cluster.settle(made.host.stop());
    const host = await made.add("site", { authorize, children: childrenOf(made) });
    await made.cluster.settle(actors(host).host([made.durable], { state: made.cluster.state }));
    if (receiver === "live") await made.cluster.settle(liveActors(host).of(made.live).start("x"));
    expect(await whoArrives(made, "shop.site")).toEqual(["good", "good"]);
  });
});

it("calls as the node that runs an actor, so a rule about that node covers its sendToNode", async () => {
  const made = await tree({ host: { authorize } });
  const kind = liveKind("caller", sender(sendToNode("shop.host", note)));
  for (const n of ["good", "bad"]) {
    const actor = await made.cluster.settle(
      liveActors(await made.add(n))
        .of(kind)
        .start(n),
    );
    await made.cluster.settle(actor.send({ type: "go", n }));
  }
  await made.world.run(1_000);
  expect(made.heard.node).toEqual(["good"]);
});
