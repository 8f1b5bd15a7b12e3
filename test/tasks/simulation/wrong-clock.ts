/**
 * The root's clock is hours ahead or behind for a while. It goes wrong, and is corrected, by a jump or by a change of root.
 * Every task still runs in time, and none runs early unless a clock that was ahead showed its time.
 */
import { hosting, tasks } from "../../../src/services.js";
import { Scenario } from "../../coordination/simulation/scenarios/scenario.js";

/** Clock drift over the longest delay, and the way to the worker. */
const EARLY_MS = 2_000;
/** A new root, a new session for the worker, and one check of the clock. */
const LATE_MS = 40_000;

interface Expected {
  readonly earliestMs: number;
  readonly latestMs: number;
}

/** Returns the first violation, or null. */
export async function wrongClock(seed: number): Promise<string | null> {
  const world = new Scenario(seed);
  await play(world).catch((error: unknown) => world.breaks(String(error)));
  return world.broken === null ? null : `with a wrong clock: ${world.broken}`;
}

async function play(world: Scenario): Promise<void> {
  const errorMs = (world.random() < 0.5 ? 1 : -1) * world.between(3_600_000, 86_400_000);
  const startRoot = async (offMs: number) => {
    const { host, log } = world.process(0);
    host.jumpClock(offMs);
    const node = world.node(host, { path: "shop", ...hosting(log) });
    await world.settle("the start of a root", node.start());
    return { host, node };
  };
  let root = await startRoot(0);
  const replaceRoot = async (offMs: number): Promise<void> => {
    await world.settle("the stop of a root", root.node.stop());
    root = await startRoot(offMs);
  };
  const setClock = async (fromMs: number, toMs: number): Promise<void> =>
    world.random() < 0.5 ? root.host.jumpClock(toMs - fromMs) : replaceRoot(toMs);

  const app = world.node(world.process(0).host, { path: "shop.app" });
  void app.start();
  const ranMs = new Map<string, number>();
  const expected = new Map<string, Expected>();
  const remind = ({ id }: { id: string }): void => void ranMs.set(id, ranMs.get(id) ?? world.nowMs);
  await world.settle("the worker's registration", tasks(app).work({ remind }));
  const create = async (id: string, kind: "runAt" | "delayMs", { mayBeEarly = false, slackMs = 0 }): Promise<void> => {
    const [fromMs, delayMs] = [world.nowMs, Math.round(world.between(60_000, 90_000))];
    const when = kind === "runAt" ? { runAt: Math.round(world.clock.wallNow()) + delayMs } : { delayMs };
    await world.settle(`the creation of ${id}`, tasks(app).create({ type: "remind", id, ...when }));
    const earliestMs = mayBeEarly ? 0 : fromMs + delayMs - EARLY_MS;
    expected.set(id, { earliestMs, latestMs: world.nowMs + delayMs + LATE_MS + slackMs });
  };

  const wrongForMs = world.between(0, 15_000);
  for (const kind of ["runAt", "delayMs"] as const) await create(`before ${kind}`, kind, { mayBeEarly: errorMs > 0 });
  await setClock(0, errorMs);
  await create("during runAt", "runAt", { mayBeEarly: errorMs > 0 });
  await create("during delayMs", "delayMs", { mayBeEarly: errorMs < 0, slackMs: wrongForMs });
  await world.run(wrongForMs);
  await setClock(errorMs, 0);
  for (const kind of ["runAt", "delayMs"] as const) await create(`after ${kind}`, kind, {});
  await world.run(world.between(0, 55_000));
  if (world.random() < 0.7) await replaceRoot(0);
  await world.run(200_000, () => ranMs.size === expected.size);

  for (const [id, { earliestMs, latestMs }] of expected) {
    const atMs = ranMs.get(id) ?? Infinity;
    if (atMs < earliestMs || atMs > latestMs)
      world.breaks(`${id} ran at ${atMs}, not from ${earliestMs} to ${latestMs}`);
  }
}
