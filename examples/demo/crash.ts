// The end of the demo's first act: a machine crashes on a bug, and one call repeats that crash from its report.
import { machineAt, type Node } from "fractal-tree";
import { assign, setup } from "xstate";
import type { Trace } from "./trace.js";

const add = (sum: number, price: number): number => sum + price;

const till = setup({
  types: { context: {} as { total: number }, events: {} as { type: "pay"; prices: number[] } },
  // The bug: without a first value, reduce throws on an empty basket.
  actions: { addUp: assign({ total: ({ event }) => event.prices.reduce(add) }) },
}).createMachine({ id: "till", context: { total: 0 }, on: { pay: { actions: "addUp" } } });

const fixedTill = till.provide({ actions: { addUp: assign({ total: ({ event }) => event.prices.reduce(add, 0) }) } });

/** The node needs `revealPayloads` and `logCrashReports`. */
export async function showReplay(
  shop: Node,
  trace: Trace,
  say: (text: string) => void,
  signal: AbortSignal,
): Promise<void> {
  const { replayCrash } = await import("fractal-tree/testing");
  await shop.startChild({ id: "till", machine: till, restart: "temporary" });
  say("A new child, shop.till, gets an empty basket. Its machine crashes, and logs a report.");
  const payment = machineAt<typeof till>(shop, "shop.till").send({ type: "pay", prices: [] }, { signal });
  const [line] = await Promise.all([trace.nextCrash(signal), payment.catch(() => {})]);
  for (const [name, machine] of Object.entries({ till, fixedTill })) {
    const outcome = await replayCrash(machine, line).then(
      ({ context }) => `passes, with a total of ${context.total}`,
      (error: unknown) => `throws ${String(error)}`,
    );
    say(`  replayCrash(${name}, report) ${outcome}`);
  }
}
