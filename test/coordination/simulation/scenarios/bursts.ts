/** A process behind a slow link writes, then reads, far more than the link carries in a lease. It must keep its lock. */
import { memoryLog } from "../../../../src/index.js";
import { hosting, locks, stores } from "../../../../src/services.js";
import { slowLink } from "../slow-link.js";
import { pick } from "../stage.js";
import { Scenario } from "./scenario.js";

const LEASE_MS = 6_000;

export async function bursts(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const [root, importer] = [world.process().host, world.process().host];
  const bytesPerMs = world.between(100, 300);
  const shop = world.node(root, { path: "shop", ...hosting(memoryLog({ clock: root.clock }), { leaseMs: LEASE_MS }) });
  const transport = slowLink(importer.transport, importer.clock, bytesPerMs);
  const node = world.node(importer, { path: "shop.importer", transport });
  await world.settle("the start", Promise.all([shop.start(), node.start()]));
  const held = await world.settle("acquire", locks(node).acquire("import"));
  world.check = () => (held.isHeld ? undefined : world.breaks("a burst cost its process the lease"));

  const store = stores(node);
  const value = "x".repeat(pick(world.random, 8_000, 30_000, 60_000));
  const keys = Array.from(
    { length: Math.ceil((3 * LEASE_MS * bytesPerMs) / value.length) },
    (_, place) => `k/${place}`,
  );
  if (world.random() < 0.5) {
    await world.settle("the writes", Promise.all(keys.map((key) => store.put(key, value))), 600_000);
    return world;
  }
  await world.settle("one write", store.put("large", value));
  // Small reads first, so that nothing announces the large answers.
  await world.settle("small reads", Promise.all(keys.map((key) => store.get(key))));
  const entries = await world.settle("the reads", Promise.all(keys.map(() => store.get("large"))), 600_000);
  if (entries.some((entry) => entry?.value !== value)) world.breaks("a read returned another value");
  return world;
}
