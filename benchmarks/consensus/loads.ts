/** What everybody who is compared has to commit. */
import type { Reading } from "../harness/bench.js";
import { type Call, drive } from "../commands/commands-load.js";

export const VALUE = "v".repeat(256);

export async function driveLoads(call: Call, operations: number | null): Promise<readonly Reading[]> {
  const of = (inFlight: number) =>
    drive(call, { label: `${inFlight} in flight`, inFlight, isStaggered: false }, operations);
  return [...(await of(1)), ...(await of(128))];
}
