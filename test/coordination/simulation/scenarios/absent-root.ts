/** A root stalls or is cut off for longer than a lease. That time must not count as a holder's silence. */
import { hosting, locks } from "../../../../src/services.js";
import { pick } from "../stage.js";
import { Scenario } from "./scenario.js";

const LEASE_MS = 20_000;

export async function absentRoot(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const [first, second] = [world.process(), world.process()];
  const root = world.node(first.host, { path: "shop", ...hosting(first.log, { leaseMs: LEASE_MS }) });
  await world.settle("the start of the root", root.start());
  const holder = world.node(second.host, { path: "shop.holder" });
  void holder.start();
  await world.settle("the first acquisition", locks(holder).acquire("stock"));
  await world.run(world.between(0, LEASE_MS));

  second.host.pause();
  const absence = pick(world.random, "stall", "outage");
  if (absence === "stall") first.host.pause();
  else first.host.disconnect();
  await world.run(world.between(1.1, 2) * LEASE_MS);
  first.host.resume();
  first.host.reconnect();

  // The holder renewed after a third of its lease at the latest, so two thirds of it are left.
  const backMs = world.nowMs;
  await world.settle("the second acquisition", locks(root).acquire("stock"));
  if (world.nowMs - backMs < LEASE_MS / 2) world.breaks(`a root's ${absence} counted as a holder's silence`);
  return world;
}
