/** Commits take up to a fifth of a lease, beside two standbys. A live holder keeps its lock, and a dead one loses it. */
import { hosting, locks } from "../../../../src/services.js";
import { pick } from "../stage.js";
import { Scenario } from "./scenario.js";

export async function slowCommits(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const leaseMs = pick(world.random, 10_000, 10_000, 4_000, 30_000, 60_000);
  const roots = [world.process(), world.process(), world.process()].map(({ host, log }) =>
    world.node(host, { path: "shop", ...hosting({ ...log, silenceMs: 0.3 * leaseMs }, { leaseMs }) }),
  );
  await world.settle("the start of a root", Promise.race(roots.map((root) => root.start())));
  const { host } = world.process();
  const holder = world.node(host, { path: "shop.holder" });
  const waiter = world.node(world.process().host, { path: "shop.waiter" });
  await world.settle("the start of the clients", Promise.all([holder.start(), waiter.start()]));
  const lock = await world.settle("the first acquisition", locks(holder).acquire("stock"));
  await world.run(world.between(0, leaseMs));

  world.server.commitMs = world.between(0.14, 0.19) * leaseMs;
  world.check = () => {
    if (host.isAlive && !lock.isHeld)
      world.breaks(`commits of ${world.server.commitMs} ms ended a lease of ${leaseMs} ms`);
  };
  await world.run(4 * leaseMs);
  host.kill();
  await world.settle("the acquisition of a dead holder's lock", locks(waiter).acquire("stock"), 6 * leaseMs);
  return world;
}
