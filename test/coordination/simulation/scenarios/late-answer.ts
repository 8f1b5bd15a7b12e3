/** The answer to a holder's last renewal arrives late, and then the holder is cut off. The lock must never have two holders. */
import type { Transport } from "../../../../src/index.js";
import { hosting, locks } from "../../../../src/services.js";
import { withTree } from "../slow-link.js";
import { Scenario } from "./scenario.js";

const LEASE_MS = 6_000;

export async function lateAnswer(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const [first, second] = [world.process(), world.process()];
  const root = world.node(first.host, { path: "shop", ...hosting(first.log, { leaseMs: LEASE_MS }) });
  await world.settle("the start of the root", root.start());
  const { transport, delayInput } = withDelayedInput(second.host.transport);
  const holder = world.node(second.host, { path: "shop.holder", transport });
  void holder.start();
  const held = await world.settle("the first acquisition", locks(holder).acquire("stock"));

  const deliver = delayInput();
  await world.run(0.4 * LEASE_MS);
  world.network.cut([second.host.name], [first.host.name]);
  await world.run(world.between(0.22, 0.25) * LEASE_MS);
  deliver();

  await world.settle("the second acquisition", locks(root).acquire("stock"));
  if (held.isHeld) world.breaks("two processes hold the lock");
  return world;
}

/** `delayInput` keeps back what arrives from then on, until the function that it returns is called. */
function withDelayedInput(inner: Transport) {
  let delayed: (() => void)[] | null = null;
  const subscribe: Transport["subscribe"] = (subject, listener) =>
    inner.subscribe(subject, (...message) => void (delayed?.push(() => listener(...message)) ?? listener(...message)));
  const transport: Transport = { ...withTree(inner, inner.tree), subscribe };
  const delayInput = () => {
    const messages: (() => void)[] = (delayed = []);
    return (): void => {
      delayed = null;
      for (const deliver of messages) deliver();
    };
  };
  return { transport, delayInput };
}
