/** The log is restored to a position at which a holder's lease exists, but one of its locks does not. The holder must notice. */
import { hosting, locks } from "../../../../src/services.js";
import { Scenario } from "./scenario.js";

export async function restoredLog(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  // After a loss of records, only the roots' wall clocks keep the tokens growing.
  const [first, second, third] = [world.process(100), world.process(100), world.process()];
  const root = world.node(first.host, { path: "shop", ...hosting(first.log, { leaseMs: 20_000 }) });
  await world.settle("the start of the root", root.start());
  const holder = world.node(third.host, { path: "shop.holder" });
  void holder.start();
  await world.settle("the first acquisition", locks(holder).acquire("kept"));
  const position = world.server.last;
  const held = await world.settle("the second acquisition", locks(holder).acquire("lost"));
  await world.run(world.between(0, 1_000));

  first.host.kill();
  world.server.rewind(position);
  const successor = world.node(second.host, { path: "shop", ...hosting(second.log, { leaseMs: 20_000 }) });
  await world.settle("the start of the successor", successor.start());
  await world.run(30_000);
  if (held.isHeld) world.breaks("a process still holds a lock that the log has lost");
  return world;
}
