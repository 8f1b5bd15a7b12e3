/** Events that cannot be delivered, as operators see them. */
import { expect, it } from "vitest";
import { machineAt, nodeOperations } from "../../src/index.js";
import { numbered, puppet, stage } from "./stage.js";

async function leakingSite() {
  const { world, add } = stage();
  add("hq");
  const site = add("hq.site", { children: [{ id: "till", machine: puppet() }] });
  await world.run(5_000);
  const tell = async (event: { type: string; [field: string]: unknown }, forMs = 1_000) => {
    void machineAt(site, "hq.site.till")
      .send(event)
      .catch(() => {});
    await world.run(forMs);
  };
  const leak = (forMs?: number) => tell({ type: "step", to: "hq.nobody", events: numbered(1) }, forMs);
  const incidents = async (kind: string) => {
    const all = site.call("hq", nodeOperations.incidents, {});
    await world.run(1_000);
    return (await all).filter((incident) => incident.kind === kind);
  };
  return { world, tell, leak, incidents };
}

it("shows a dropped event at the root, with its sender, type and target", async () => {
  const { leak, incidents } = await leakingSite();
  await leak();
  expect(await incidents("drop")).toMatchObject([
    { path: "hq.site.till", text: expect.stringContaining("dropped n for hq.nobody") },
  ]);
});

it("makes one incident a minute of a steady leak", async () => {
  const { leak, incidents } = await leakingSite();
  for (let second = 0; second < 90; second++) await leak();
  expect(await incidents("drop")).toHaveLength(2);
});

it("keeps 100 drops, which hide no earlier crash from a new root", async () => {
  const { world, tell, leak, incidents } = await leakingSite();
  await tell({ type: "crash" }, 5_000);
  for (let minute = 0; minute < 110; minute++) await leak(61_000);
  world.kill("hq");
  world.restart("hq");
  await world.run(60_000);
  expect(await incidents("drop")).toHaveLength(100);
  expect(await incidents("restart")).toMatchObject([{ path: "hq.site.till" }]);
});
