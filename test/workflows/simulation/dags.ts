/** Random workflows, and how each of their steps has to end: worked out without the code that is tested. */
import type { Random } from "../../../src/base/time/clock.js";
import { resultOf, type StepDefinition, type TriggerRule } from "../../../src/workflows.js";
import { TRIGGER_RULES } from "../../../machines/workflows/trigger-rules.js";

/** The input of a step says what its executor does. */
export interface Script {
  readonly ms: number;
  /** So many attempts fail. */
  readonly fails: number;
  readonly skips: boolean;
}

const ATTEMPTS = 3;

export function pick<Item>(random: Random, items: readonly Item[]): Item {
  return items[Math.floor(random() * items.length)] as Item;
}

export function randomSteps(random: Random): readonly StepDefinition[] {
  const script = (): Script => ({
    ms: pick(random, [0, 0, 20, 200, 900, 1_800]),
    fails: pick(random, [0, 0, 0, 0, 0, 1, 2, ATTEMPTS]),
    skips: random() < 0.07,
  });
  const retry = { maxAttempts: ATTEMPTS, initialDelayMs: pick(random, [0, 50, 50, 3_000]) };
  const steps: StepDefinition[] = [];
  for (let count = pick(random, [2, 5, 9, 14]); count > 0; count -= 1) {
    const id = `s${steps.length}`;
    const dependencies = steps.filter(() => random() < 1.5 / steps.length).map((step) => step.id);
    const base = { id, type: "work", dependencies, allowFailure: random() < 0.3, priority: pick(random, [0, 1]) };
    const ruled = { ...base, trigger: random() < 0.5 ? "all_success" : pick(random, TRIGGER_RULES) };
    const plain = { ...ruled, input: script(), retry };
    const lead = steps.findLast(({ map }) => map !== undefined);
    steps.push(
      pick<StepDefinition>(random, [
        plain,
        plain,
        { ...plain, type: "rare" },
        { ...plain, node: "shop.agent" },
        { ...plain, needs: [] },
        { ...ruled, signal: id },
        { ...ruled, sleep: pick(random, [0, 700, 7_000]) },
        {
          ...ruled,
          input: plain.input,
          workflow: [{ id: "inner", type: "work", input: { ...plain.input, skips: false }, retry }],
        },
        { ...ruled, retry, map: { over: Array.from({ length: pick(random, [0, 2, 5]) }, script), maxParallel: 2 } },
        lead === undefined
          ? plain
          : { ...base, input: script(), retry, map: { over: resultOf(lead.id), order: "depth" } },
      ]),
    );
  }
  return steps;
}

/** By id, those of elements included; a run that nobody cancels, settles or winds back ends so, whatever the faults. */
export function expectedEnds(steps: readonly StepDefinition[]): Record<string, string> {
  const ends: Record<string, string> = {};
  const sizes = new Map<string, number>();
  const seen = (id: string): string =>
    ends[id] === "failed" && steps.find((step) => step.id === id.split("[")[0])?.allowFailure === true
      ? "completed"
      : String(ends[id]);
  for (const step of steps) {
    const { id, map, trigger = "all_success", dependencies = [] } = step;
    const lead = map !== undefined && "$from" in map.over ? String(map.over.$from[1]) : null;
    const awaited = [...dependencies, ...(lead === null ? [] : [lead])].filter(
      (each) => each !== lead || !sizes.has(lead),
    );
    // These rules give the same verdict for a mapped step as for its elements; the others count the elements.
    const counted = (each: string): string[] => {
      const length = ["all_success", "all_done", "none_failed", "always"].includes(trigger)
        ? 0
        : (sizes.get(each) ?? 0);
      const elements = Array.from({ length }, (_, index) => `${each}[${index}]`).filter(
        (element) => ends[element] !== "skipped",
      );
      return (elements.length > 0 ? elements : [each]).map(seen);
    };
    const ruled = ruledOut(trigger, awaited.flatMap(counted));
    if (ruled !== null || map === undefined) {
      ends[id] = ruled ?? endOf(step, step.input as Script);
      continue;
    }
    const members =
      lead === null
        ? (map.over as Script[]).map((script) => endOf(step, script))
        : Array.from(
            { length: sizes.get(lead) ?? 0 },
            (_, index) => ruledOut("all_success", [seen(`${lead}[${index}]`)]) ?? endOf(step, step.input as Script),
          );
    for (const [index, end] of members.entries()) ends[`${id}[${index}]`] = end;
    sizes.set(id, members.length);
    ends[id] = ["upstream_failed", "failed"].find((end) => members.includes(end)) ?? "completed";
  }
  return ends;
}

function endOf({ signal, sleep, workflow }: StepDefinition, script: Script): string {
  if (signal !== undefined || sleep !== undefined) return "completed";
  if (script.fails >= ATTEMPTS) return "failed";
  return script.skips && workflow === undefined ? "skipped" : "completed";
}

/** When all dependencies have ended; null if it runs. */
function ruledOut(rule: TriggerRule, ends: readonly string[]): string | null {
  const [good, skipped, bad] = [
    ends.includes("completed"),
    ends.includes("skipped"),
    ends.some((end) => end.endsWith("failed")),
  ];
  const [runs, isFailure] = {
    all_success: [!bad && !skipped, bad],
    all_failed: [!good && !skipped],
    all_done: [true],
    all_done_min_one_success: [good && !skipped, !skipped],
    all_skipped: [!good && !bad],
    one_failed: [bad],
    one_success: [good, bad],
    one_done: [good || ends.includes("failed")],
    none_failed: [!bad, true],
    none_failed_min_one_success: [good && !bad, bad],
    none_skipped: [!skipped],
    always: [true],
  }[rule];
  if (runs === true || ends.length === 0) return null;
  return isFailure === true ? "upstream_failed" : "skipped";
}
