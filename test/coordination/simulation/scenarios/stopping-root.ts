/** A root that holds a lock stops in order while its successor waits for that lock. The holder must finish first. */
import { hosting, locks } from "../../../../src/services.js";
import { Scenario } from "./scenario.js";

export async function stoppingRoot(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const [first, second] = [world.process(), world.process()];
  const root = world.node(first.host, { path: "shop", ...hosting(first.log) });
  // A service that is used before `start()` registers its stop hook before the host does.
  if (world.random() < 0.8) locks(root);
  await world.settle("the start of the root", root.start());
  const held = await world.settle("the first acquisition", locks(root).acquire("stock"));
  let isWorking = true;
  const finish = (): void => {
    isWorking = false;
    void held.release().catch(() => {});
  };
  held.signal.addEventListener("abort", () => first.host.clock.setTimeout(finish, world.between(2_000, 4_000)));

  const successor = world.node(second.host, { path: "shop", ...hosting(second.log) });
  const acquired = successor.start().then(() => locks(successor).acquire("stock"));
  await world.run(world.between(0, 2_000));
  void root.stop({ timeoutMs: 30_000 });
  await world.settle("the second acquisition", acquired);
  if (isWorking) world.breaks("the successor got the lock while its holder was still finishing");
  return world;
}
