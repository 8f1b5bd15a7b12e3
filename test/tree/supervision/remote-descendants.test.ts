/** A node ends only what it has started. */
import { describe, expect, test } from "vitest";
import { type Node, nodeOperations, pool } from "../../../src/index.js";
import { World } from "../node/kit.js";
import { type ChildParts, declared, family, type FamilyOptions } from "./kit.js";

const commands = { ping: (): string => "pong" };

/** `shop.hosts` has started `local` and a pool. A worker has joined each of the three. */
async function startFarm(place: ChildParts, options: FamilyOptions = {}) {
  const world = new World();
  const local = declared("local");
  const hosts = { ...place, node: { children: [local.spec, pool("crew")] } };
  const { shop, of } = family(world, ["first", "hosts"], { each: { hosts }, ...options });
  const paths = ["shop.hosts.w", "shop.hosts.local.w", "shop.hosts.crew.w"];
  const workers = paths.map((path) => world.node({ path, commands }));
  await world.up(shop, ...workers);
  await world.run(1_000);
  return { world, shop, of, workers, local: local.incarnations.latest };
}

type Farm = Awaited<ReturnType<typeof startFarm>>;

function liveness(nodes: readonly Node[]): readonly boolean[] {
  return nodes.map(({ health }) => health.live);
}

describe.each<[string, ChildParts]>([
  ["in its supervisor's process", {}],
  ["in a process of its own", { host: {} }],
])("the workers below a child %s", (_, place) => {
  test.each<[string, (farm: Farm) => unknown]>([
    ["the supervisor's stop", ({ shop }) => shop.stop()],
    ["the supervisor's failure", ({ shop }) => shop.fail("broken")],
    ["terminateChild", ({ shop }) => shop.terminateChild("hosts")],
  ])("outlive %s, and the child's own children do not", async (_way, end) => {
    const farm = await startFarm(place);
    const { world, workers, local } = farm;
    end(farm);
    await world.settle(local.ended);
    await world.run(30_000);
    expect(liveness(workers)).toEqual([true, true, true]);
  });

  test.each<[string, FamilyOptions, (farm: Farm) => unknown]>([
    ["one_for_all", { supervision: { strategy: "one_for_all" } }, ({ of }) => of("first").latest.fail("broken")],
    ["rest_for_one", { supervision: { strategy: "rest_for_one" } }, ({ of }) => of("first").latest.fail("broken")],
    ["an operator", {}, ({ shop }) => shop.call("shop.hosts", nodeOperations.restart, { by: "ada" })],
  ])("join its successor after a restart by %s", async (_way, options, restart) => {
    const farm = await startFarm(place, options);
    const { world, shop, of, workers } = farm;
    restart(farm);
    await world.until(() => of("hosts").attempts === 2);
    await world.until(() => workers.every(({ state }) => state === "SYNCHRONIZED"));
    const answers = workers.map(({ path }) => shop.call(path, "ping", null, { idempotent: true }));
    expect(await world.settle(Promise.all(answers))).toEqual(["pong", "pong", "pong"]);
  });

  test("end at shutdownTree", async () => {
    const { world, shop, workers } = await startFarm(place);
    await world.settle(shop.shutdownTree());
    expect(liveness(workers)).toEqual([false, false, false]);
  });
});

describe("a remote node ends with its own child, and without its worker,", () => {
  test.each<[string, string, (shop: Node) => Promise<void>]>([
    ["at its parent's terminateChild", "shutdown", (shop) => shop.terminateChild("hosts")],
    ["as an orphan", "orphaned", (shop) => shop.stop()],
  ])("%s", async (_, reason, end) => {
    const world = new World();
    const local = declared("local");
    const shop = world.node({ path: "shop" });
    const hosts = world.node({ path: "shop.hosts", children: [local.spec], onOrphaned: "stop" });
    const worker = world.node({ path: "shop.hosts.w" });
    await world.up(shop, hosts, worker);
    await world.settle(end(shop));
    expect(await world.settle(hosts.ended)).toBe(reason);
    await world.run(30_000);
    expect(liveness([local.incarnations.latest, worker])).toEqual([false, true]);
  });
});
