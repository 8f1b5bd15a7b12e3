/** Large messages between this release and one that knows neither parts nor pings. */
import { expect, test } from "vitest";
import { createNode } from "../../src/index.js";
import { SimulatedWorld } from "../../src/testing/world/simulated-world.js";
import { loadPackedRelease } from "../simulation/packed-release.js";

const current = { createNode };
const old = await loadPackedRelease<typeof current>("d39edd44");
const LARGE = "x".repeat(230_000);

async function mixed(above: typeof current, below: typeof current) {
  const world = new SimulatedWorld({ seed: 1 });
  const commands = { echo: (input: string) => input, give: () => LARGE };
  const hq = world.process("hq", (here) => above.createNode({ path: "hq", ...here }));
  const site = world.process("site", (here) => below.createNode({ path: "hq.site", ...here, commands }));
  world.process("near", (here) => createNode({ path: "hq.near", ...here }));
  await world.run(3_000);
  return { world, hq, site };
}

test.each([
  ["an older child", current, old],
  ["an older parent", old, current],
])("lost documents, calls and results are repaired with %s", async (_, above, below) => {
  const { world, hq, site } = await mixed(above, below);
  world.network.cut(["site"], ["hq"]);
  const given = hq.tryCommand("site", "give");
  await world.run(100);
  world.network.cut(["hq"], ["site"]);
  hq.synchronize(LARGE);
  const echoed = hq.tryCommand("site", "echo", LARGE);
  await world.run(100);
  world.network.heal();
  await world.run(31_000);
  expect([(await given).status, (await echoed).status]).toEqual(["completed", "completed"]);
  expect(site.synced?.document === LARGE).toBe(true);
  expect([hq.status.dropped, site.status.dropped]).toEqual([{}, {}]);
});

test("a document crosses a slow link to an older child once", async () => {
  const { world, hq, site } = await mixed(current, old);
  const traffic = world.network.throttle(["site"], 32_000);
  hq.synchronize(LARGE);
  await world.run(15_000);
  expect(site.synced?.version).toBe(1);
  expect(traffic.receivedBytes / LARGE.length).toBeLessThan(1.2);
});

test("a result crosses a slow link to an older parent once", async () => {
  const { world, hq } = await mixed(old, current);
  const traffic = world.network.throttle(["site"], 32_000);
  const given = hq.tryCommand("site", "give");
  await world.run(31_000);
  expect((await given).status).toBe("completed");
  expect(traffic.sentBytes / LARGE.length).toBeLessThan(1.2);
});
