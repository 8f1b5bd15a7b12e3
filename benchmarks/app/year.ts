/** What a year costs under `testApp`. */
import type { Reading } from "../harness/bench.js";
import type { Stage } from "./fleet.js";
import { forkRemote } from "./remote.js";
import type { YearPlan, YearProcess } from "./year-process.js";

/** The second plan has no work, and shows that the time alone costs nothing. */
export async function measureYear({ isSmoke }: Stage): Promise<readonly Reading[]> {
  const days = isSmoke ? 20 : 365;
  const plans: Readonly<Record<string, YearPlan>> = {
    "a year of 10 subscriptions": { days, subscriptions: 10, hasSchedule: true },
    "100 idle years": { days: 100 * days, subscriptions: 0, hasSchedule: false },
  };
  const readings: Reading[] = [];
  for (const [name, plan] of Object.entries(plans)) {
    await using program = await forkRemote<YearProcess>(new URL("year-process.ts", import.meta.url), {});
    readings.push({ case: name, unit: "s", value: (await program.live(plan)) / 1_000 });
  }
  return readings;
}
