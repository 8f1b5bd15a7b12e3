/** A holder is silent for most of its lease, renews it, and is cut off again. The next root must not count the first silence. */
import { hosting, locks } from "../../../../src/services.js";
import { Scenario } from "./scenario.js";

const LEASE_MS = 40_000;

export async function returningHolder(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const [first, second, third] = [world.process(), world.process(), world.process()];
  const root = world.node(first.host, { path: "shop", ...hosting(first.log, { leaseMs: LEASE_MS }) });
  await world.settle("the start of the root", root.start());
  const holder = world.node(third.host, { path: "shop.holder" });
  void holder.start();
  const held = await world.settle("the first acquisition", locks(holder).acquire("stock"));

  third.host.disconnect();
  await world.run(world.between(0.55, 0.7) * LEASE_MS);
  third.host.reconnect();
  await world.run(0.15 * LEASE_MS);
  third.host.disconnect();

  first.host.kill();
  const successor = world.node(second.host, { path: "shop", ...hosting(second.log, { leaseMs: LEASE_MS }) });
  await world.settle("the start of the successor", successor.start());
  await world.settle("the second acquisition", locks(successor).acquire("stock"));
  if (held.isHeld) world.breaks("two processes hold the lock");
  return world;
}
