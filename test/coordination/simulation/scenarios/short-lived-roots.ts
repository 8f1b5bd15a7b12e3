/**
 * Many roots follow each other, each for less than a lease. They are killed, stopped in order, stalled or cut off, and take
 * locks themselves. A dead process's lock must be freed in the end, and no lock may ever have two holders.
 */
import type { Node } from "../../../../src/index.js";
import { type HeldLock, hosting, locks } from "../../../../src/services.js";
import type { SimulatedHost } from "../../../../src/testing/index.js";
import { pick } from "../stage.js";
import { type Process, Scenario } from "./scenario.js";

const NAMES = ["dead", "alive", "root"] as const;
const GENERATIONS_MAX = 40;

export async function shortLivedRoots(seed: number): Promise<Scenario> {
  const world = new Scenario(seed);
  const leaseMs = pick(world.random, 8_000, 20_000);
  const holders: { readonly held: HeldLock; readonly host: SimulatedHost }[] = [];
  const take = async (node: Node, host: SimulatedHost, name: string): Promise<boolean> => {
    const held = await locks(node).tryAcquire(name);
    if (held === null) return false;
    holders.push({ held, host });
    // A holder needs a moment to finish when its node stops.
    held.signal.addEventListener("abort", () => host.clock.setTimeout(() => void held.release().catch(() => {}), 300));
    return true;
  };
  world.check = () => {
    const names = holders.filter(({ held, host }) => host.isAlive && held.isHeld).map(({ held }) => held.names[0]);
    if (new Set(names).size < names.length) world.breaks(`two processes hold one of the locks ${names.join(", ")}`);
  };

  let root = await startRoot(world, leaseMs);
  for (const name of ["dead", "alive"]) {
    const { host } = world.process();
    const node = world.node(host, { path: `shop.${name}` });
    void node.start();
    await world.settle("the first acquisition", take(node, host, name));
    if (name === "dead") host.kill();
  }

  let isFreed = false;
  for (let generation = 1; generation < 6 || !isFreed; generation++) {
    if (generation > GENERATIONS_MAX) world.breaks("the lock of a dead process was never freed");
    if (world.broken !== null) break;
    await world.run(world.between(0.15, 0.45) * leaseMs);
    const taken = await world.settle("tryAcquire", Promise.all(NAMES.map((name) => take(root.node, root.host, name))));
    isFreed ||= taken[0] === true;
    endRoot(world, root);
    root = await startRoot(world, leaseMs);
  }
  return world;
}

interface Root extends Process {
  readonly node: Node;
}

async function startRoot(world: Scenario, leaseMs: number): Promise<Root> {
  const process = world.process();
  const node = world.node(process.host, { path: "shop", ...hosting(process.log, { leaseMs }) });
  // A service that is used before `start()` registers its stop hook before the host does.
  if (world.random() < 0.5) locks(node);
  await world.settle("the start of a root", node.start());
  return { ...process, node };
}

function endRoot(world: Scenario, { node, host, connection }: Root): void {
  const fate = pick(world.random, "stop", "stop", "stop", "kill", "cut", "stall");
  if (fate === "stop") {
    // Its successor starts meanwhile, as in a deploy.
    void node.stop({ timeoutMs: 4_000 });
  } else if (fate === "kill") {
    host.kill();
  } else if (fate === "stall") {
    host.pause();
  } else {
    host.disconnect();
    connection.cutUntilMs = world.nowMs + 3_600_000;
  }
}
