/**
 * Keeps one failing workflow from stopping all others. Failed runs stay for a week, so those of a single workflow can
 * fill the store up to its limit for new runs.
 *
 * A workflow's _allowance_ is how far its new runs may exceed that limit: an eighth of what the failed runs of the worst
 * workflow take, less half of what its own take. The worst workflow has none, and one that begins to fail uses up its
 * allowance before the others do. About half of the space beyond the limit always remains for accepted runs.
 */
import type { RunSummary } from "../../../machines/workflows/records.js";
import type { StoredSize } from "../state/state-manager.js";

const WORST_SHARE = 1 / 8;
const OWN_SHARE = 1 / 2;
/** How many runs of each workflow are measured. */
const SAMPLES_MAX = 16;
const NOTHING: StoredSize = { bytes: 0, keys: 0 };

/** What the failed runs take, by the name of their workflow. */
export type FailureSizes = ReadonlyMap<string, StoredSize>;

/** Estimates the sizes from samples. `sizeOf` returns null for a run that has changed. */
export async function estimateFailures(
  failed: readonly RunSummary[],
  sizeOf: (run: RunSummary) => Promise<StoredSize | null>,
): Promise<FailureSizes> {
  const byName = new Map<string, RunSummary[]>();
  for (const run of failed) {
    const runs = byName.get(run.name) ?? [];
    runs.push(run);
    byName.set(run.name, runs);
  }
  const sizes = new Map<string, StoredSize>();
  for (const [name, runs] of byName) {
    const stride = Math.ceil(runs.length / SAMPLES_MAX);
    const samples = await Promise.all(runs.filter((_, place) => place % stride === 0).map(sizeOf));
    const total = (unit: keyof StoredSize): number =>
      (samples.reduce((sum, size) => sum + (size?.[unit] ?? 0), 0) * runs.length) / samples.length;
    sizes.set(name, { bytes: total("bytes"), keys: total("keys") });
  }
  return sizes;
}

export function allowanceOf(name: string, failures: FailureSizes): StoredSize {
  const own = failures.get(name) ?? NOTHING;
  const allowance = (unit: keyof StoredSize): number => {
    const worst = [...failures.values()].reduce((most, size) => Math.max(most, size[unit]), 0);
    return Math.max(0, Math.floor(WORST_SHARE * worst - OWN_SHARE * own[unit]));
  };
  return { bytes: allowance("bytes"), keys: allowance("keys") };
}
