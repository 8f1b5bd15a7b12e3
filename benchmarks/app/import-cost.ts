/** The CPU time of a process that only imports `fractal-tree/app`. */
import { within } from "../../test/support/within.js";
import type { Measure, Subject } from "../harness/bench.js";
import { forkProgram } from "../harness/child-process.js";
import { guarded } from "./failures.js";
import type { Stage } from "./fleet.js";
import { PATIENCE_MS } from "./remote.js";

const PROGRAM = new URL("import-process.ts", import.meta.url);
const STARTS = { smoke: 1, short: 5, long: 15 };

export async function measureImport(stage: Stage, measure: Measure): Promise<void> {
  const subjects = [importing("startApp", "fractal-tree/app"), importing("bare Node", null)];
  for (let left = STARTS[stage.length]; left > 0; left--) await measure(subjects, { isSlow: true });
}

function importing(variant: string, specifier: string | null): Subject {
  return guarded(variant, async () => {
    await using program = forkProgram(PROGRAM, { specifier });
    const { cpuMs } = (await within(PATIENCE_MS, "the import", program.message())) as { cpuMs: number };
    return [{ case: "import, CPU", unit: "ms", value: cpuMs }];
  });
}
