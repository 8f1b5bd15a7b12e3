/** The two paces of detection. `npm run bench -- detection` counts their false deaths. */
import { describe, expect, it } from "vitest";
import { pair, record, World } from "../kit.js";

describe.each([
  { detection: "patient", deadMs: 10_200, forgivenMs: 6_000 },
  { detection: "fast", deadMs: 3_000, forgivenMs: 1_000 },
] as const)("$detection", ({ detection, deadMs, forgivenMs }) => {
  async function settled(seed: number) {
    const world = new World({ seed });
    const [shop, child] = [world.node({ path: "shop", detection }), world.node({ path: "shop.a", detection })];
    await world.up(shop, child);
    await world.run(15_000 + 2_000 * world.random());
    const changes = record(shop, "child.changed");
    const hasDied = (): boolean => changes.some(({ state }) => state === "dead" || state === "opening");
    return { world, hasDied, processes: [world.processOf(child), world.processOf(shop)] as const };
  }

  it.each([1, 2, 3, 4])(
    `forgives stalls of ${forgivenMs} ms, and knows of a death within ${deadMs} ms (%i)`,
    async (seed) => {
      const { world, hasDied, processes } = await settled(seed);
      for (const process of processes) {
        process.stop();
        await world.run(forgivenMs);
        process.continue();
        await world.run(5_000);
      }
      expect(hasDied()).toBe(false);
      processes[0].kill();
      await world.run(deadMs);
      expect(hasDied()).toBe(true);
    },
  );

  it.each([1, 2, 3, 4])("leaves the transport its 2 s to find out that the server stands still (%i)", async (seed) => {
    const { world, hasDied, processes } = await settled(seed);
    for (const process of processes) {
      let timer: unknown;
      process.passes = () => false;
      Object.assign(process.transport, {
        check: () => (timer ??= process.clock.setTimeout(() => process.disconnect(), 2_000)),
      });
    }
    await world.run(20_000);
    expect(hasDied()).toBe(false);
  });
});

it("a fast parent suspects no patient child, as while a tree changes its pace", async () => {
  const world = new World();
  const shop = world.node({ path: "shop", detection: "fast", children: [{ id: "a" }] });
  await world.up(shop, world.node({ path: "shop.a" }));
  const changes = record(shop, "child.changed");
  await world.run(60_000);
  expect(changes).toEqual([]);
});

it("an unknown pace is refused", async () => {
  await expect(pair(new World(), {}, { detection: "slow" as never })).rejects.toMatchObject({ option: "detection" });
});
