/** Processes that end in order: on a signal, and all together. */
import { afterAll, beforeAll, expect, test } from "vitest";
import {
  eventually,
  type NodeProcess,
  remote,
  startWorld,
  STEADY,
  untilLink,
  untilState,
  type World,
} from "./process-kit.js";

let world: World;
beforeAll(async () => {
  world = await startWorld();
});
afterAll(() => world[Symbol.asyncDispose]());

test.concurrent("a service that gets SIGTERM finishes what it accepted and leaves instead of dying", async () => {
  const [parent, service] = await Promise.all([
    world.run({ path: "a", options: { ...STEADY, children: remote("one", "two") } }),
    world.run({ path: "a.one", stopsOnSignals: true, options: { ...STEADY, concurrency: 1 } }),
    world.run({ path: "a.two", options: STEADY }),
  ]);
  await untilState(parent, "SYNCHRONIZED");
  const accepted = [1, 2, 3].map(() => parent.command("one", "hold"));
  await eventually(async () => (await service.look()).status.queued, 2);
  service.signal("SIGTERM");
  await eventually(() => service.wasSignalled);
  const late = parent.command("one", "echo");
  await service.release();
  expect((await Promise.all(accepted)).map(({ status }) => status)).toEqual(["completed", "completed", "completed"]);
  expect(await service.exit).toBe(0);
  expect(service.endReason).toBe("stopped");
  await untilLink(parent, "one", "left");
  expect(parent.links.filter(({ state }) => state === "dead" || state === "suspect")).toEqual([]);
  await untilState(parent, "DEGRADED");
  expect(await late).toMatchObject({ status: "notStarted" });
});

/** A root with three children, of which the second has a child of its own. */
async function tree(path: string): Promise<Record<"root" | "one" | "two" | "three" | "leaf", NodeProcess>> {
  const children = remote("one", "two", "three");
  const run = (id: string, ids: readonly string[] = []): Promise<NodeProcess> =>
    world.run({ path: `${path}.${id}`, options: { ...STEADY, children: remote(...ids) } });
  const [root, one, two, three, leaf] = await Promise.all([
    world.run({ path, options: { ...STEADY, children } }),
    run("one"),
    run("two", ["leaf"]),
    run("three"),
    run("two.leaf"),
  ]);
  await untilState(root, "SYNCHRONIZED");
  return { root, one, two, three, leaf };
}

/** The children that left, in this order. */
function leavers({ links }: NodeProcess): readonly string[] {
  return links.filter(({ state }) => state === "left").map(({ id }) => id);
}

test.concurrent("shutdownTree ends the children in reverse order, each after its work", async () => {
  const nodes = await tree("b");
  const { root, one, two, three, leaf } = nodes;
  const all = Object.values(nodes);
  const work = ["one", "two", "two.leaf", "three"].map((id) => root.command(id, "hold"));
  await eventually(() => world.journal().filter(({ path }) => path.startsWith("b.")).length, 4);
  const down = root.shutdownTree();
  // Each ends its work in this order, and would leave in it if all were asked at once.
  for (const node of [one, two, leaf, three]) await node.release();
  await down;
  expect(await Promise.all(all.map(({ exit }) => exit))).toEqual([0, 0, 0, 0, 0]);
  expect(all.map(({ endReason }) => endReason)).toEqual(all.map(() => "shutdown"));
  expect((await Promise.all(work)).map(({ status }) => status)).toEqual(work.map(() => "completed"));
  expect(leavers(root)).toEqual(["three", "two", "one"]);
  expect(leavers(two)).toEqual(["leaf"]);
});

/** What a hung child costs its family: long enough for the others to leave on a busy machine. */
const HANG_MS = 5_000;

test.concurrent("a hung child does not keep its siblings from being shut down", async () => {
  const { root, one, two, three, leaf } = await tree("c");
  three.signal("SIGSTOP");
  await root.shutdownTree({ timeoutMs: HANG_MS });
  expect(await Promise.all([root, one, two, leaf].map(({ exit }) => exit))).toEqual([0, 0, 0, 0]);
  expect(three.hasExited).toBe(false);
});
