/** The state that the option `inspect` shows for a path through deploys, kills and cuts. */
import { describe, expect, test } from "vitest";
import type { AnyMachineSnapshot, InspectionEvent } from "xstate";
import type { ChildExit, StartContext } from "../../src/index.js";
import { gate, World } from "../tree/node/kit.js";

const HEALTHY = "SYNCHRONIZED active";
const STOPPED = "DISCONNECTED stopped";

/** Nodes with different inspector functions know nothing of each other, as in different processes. */
async function inspectedPair(isShared: boolean) {
  const world = new World();
  const snapshots: { id: string; text: string }[] = [];
  const inspect = (event: InspectionEvent): void => {
    if (event.type !== "@xstate.snapshot") return;
    const { value, status } = event.snapshot as AnyMachineSnapshot;
    snapshots.push({ id: event.actorRef.sessionId, text: `${value} ${status}` });
  };
  const create = (path: string) => world.node({ path, inspect: isShared ? inspect : (event) => inspect(event) });
  const history = (path: string) => snapshots.filter(({ id }) => id === `node:${path}`).map(({ text }) => text);
  /** The last snapshot of each session id of the path, the oldest id first. */
  const shown = (path: string) => {
    const ofPath = snapshots.filter(({ id }) => id.split("#")[0] === `node:${path}`);
    return [...new Map(ofPath.map(({ id, text }) => [id, text])).values()];
  };
  const nodes = { shop: create("shop"), "shop.a": create("shop.a") };
  await world.up(...Object.values(nodes));
  await world.run(1_000);
  return { world, nodes, create, history, shown };
}

describe.for([
  ["shop", "one process"],
  ["shop", "several processes"],
  ["shop.a", "one process"],
  ["shop.a", "several processes"],
] as const)("%s in %s", ([path, where]) => {
  const isShared = where === "one process";

  test("is shown as its successor after a deploy", async () => {
    const { world, nodes, create, shown } = await inspectedPair(isShared);
    await world.up(create(path));
    await world.settle(nodes[path].ended);
    await world.run(1_000);
    expect(shown(path)).toEqual(isShared ? [STOPPED, HEALTHY] : [HEALTHY]);
  });

  test("is shown as stopped after a kill, until it is replaced", async () => {
    const { world, nodes, create, history, shown } = await inspectedPair(isShared);
    world.kill(nodes[path]);
    await world.run(30_000);
    expect(history(path).at(-1)).toBe(STOPPED);
    await world.up(create(path));
    await world.run(30_000);
    expect(shown(path)).toEqual(isShared ? [STOPPED, HEALTHY] : [HEALTHY]);
  });

  test("is shown as healthy after a long outage", async () => {
    const { world, nodes, history } = await inspectedPair(isShared);
    world.processOf(nodes[path]).disconnect();
    await world.run(30_000);
    world.processOf(nodes[path]).reconnect();
    await world.run(30_000);
    expect([history("shop").at(-1), history("shop.a").at(-1)]).toEqual([HEALTHY, HEALTHY]);
  });

  test("is the only node shown as stopped after its stop", async () => {
    const { world, nodes, history } = await inspectedPair(isShared);
    await world.settle(nodes[path].stop());
    await world.run(30_000);
    expect(Object.keys(nodes).filter((each) => history(each).includes(STOPPED))).toEqual([path]);
  });
});

test("a child that its supervisor kills is shown as stopped", async () => {
  const { world, nodes, create, history } = await inspectedPair(false);
  const start = async ({ path, booted }: StartContext) => {
    const child = create(path);
    const exit = gate<ChildExit>();
    const kill = (): void => {
      world.kill(child);
      exit.open({ kind: "failed", reason: "SIGKILL" });
    };
    booted([child.boot]);
    await child.start();
    return { exited: exit.opened, stop: kill, kill };
  };
  await world.settle(nodes.shop.startChild({ id: "b", start: { start }, shutdown: "brutal_kill" }));
  await world.settle(nodes.shop.terminateChild("b"));
  expect(history("shop.b").slice(-2)).toEqual([HEALTHY, STOPPED]);
});
