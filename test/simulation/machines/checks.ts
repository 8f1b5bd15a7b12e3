/** Compares a tree of machines with what its plan and its machines' troubles call for. */
import { isDeepStrictEqual } from "node:util";
import type { TreeRow } from "../../../src/index.js";
import { lastToken, parentPath } from "../../../src/tree/protocol/path.js";
import { isWithin } from "../fleet/plan.js";
import { type Args, labelOf } from "./machine.js";
import { listedBy, planBelow, ROOT } from "./plan.js";
import type { MachineRule } from "./rules.js";
import { isRunning, type Run } from "./runs.js";
import type { MachineTree } from "./tree.js";

/** Longer than a trouble takes to show, so that a false one is noticed. */
const STABLE_MS = 4_000;

const CHECKS: readonly (readonly [MachineRule, (tree: MachineTree) => Iterable<string>])[] = [
  ["as-listed", wrongRuns],
  ["latest-document", wrongPlans],
  ["reported-state", wrongReports],
  ["trouble-shows", wrongTroubles],
];

/** Lets time pass until the tree has been as it should be for `stableMs`. */
export async function settle(tree: MachineTree, stableMs: number = STABLE_MS): Promise<void> {
  for (const [rule, check] of CHECKS) await tree.history.eventually(rule, () => check(tree));
  await tree.history.eventually("as-listed", () => CHECKS.flatMap(([, check]) => [...check(tree)]), stableMs);
  tree.runs.forgetUnlisted(tree.plan);
}

function* expectedBelow(tree: MachineTree, parent: string): Generator<Args> {
  for (const [path, version] of listedBy(tree.plan, parent)) {
    if (tree.runs.finishedAt({ path, version }) !== undefined) continue;
    yield { path, version };
    yield* expectedBelow(tree, path);
  }
}

function* wrongRuns(tree: MachineTree): Generator<string> {
  const { runs, services } = tree;
  const expected = services.flatMap(({ path }) => [{ path, version: 0 }, ...expectedBelow(tree, path)]);
  const labels = new Set(expected.map(labelOf));
  for (const args of expected)
    if (runs.runningAt(args.path)?.version !== args.version) yield `${labelOf(args)} does not run`;
  for (const run of runs.running) {
    const { name, lister, node } = run;
    const children = node.whichChildren().filter(({ remote, path }) => !remote && !(path in tree.plan));
    if (!labels.has(labelOf(run))) yield `${name} runs, but is not listed`;
    if (lister !== undefined && !isRunning(lister)) yield `${name} has outlived ${lister.name}`;
    if (node.state !== "SYNCHRONIZED") yield `${name} is ${node.state} ${node.health.why}`;
    for (const { id } of children) yield `${name} still has the child ${id}`;
  }
}

function* wrongPlans({ runs, plan }: MachineTree): Generator<string> {
  for (const { name, path, plan: known } of runs.running) {
    const isLatest = known !== undefined && isDeepStrictEqual(planBelow(known, path), planBelow(plan, path));
    if (!isLatest) yield `${name} has the plan ${JSON.stringify(known)}`;
  }
}

function* wrongReports({ runs }: MachineTree): Generator<string> {
  const { running } = runs;
  for (const { name, path } of running) {
    if (path === ROOT) continue;
    const reported = runs.runningAt(parentPath(path))?.node.child(lastToken(path))?.reported;
    const expected = running.filter((run) => isWithin(run.path, path)).map(labelOf);
    const isRight = Array.isArray(reported) && reported.map(String).toSorted().join() === expected.toSorted().join();
    if (!isRight) yield `the parent of ${name} has ${JSON.stringify(reported)}, and not ${expected.join()}`;
  }
}

function* wrongTroubles({ runs }: MachineTree): Generator<string> {
  const { running } = runs;
  const troubled = running.filter(({ trouble }) => trouble !== null);
  for (const { name, path, node } of running) {
    const below = troubled.filter((run) => isWithin(run.path, path));
    const more = below.length > 1 ? ` (and ${below.length - 1} more)` : "";
    const accepted = below.length === 0 ? [undefined] : below.map((run) => `${run.path}: ${run.trouble}${more}`);
    const shown = node.health.trouble;
    if (!accepted.some((text) => text === shown)) yield `${name} shows ${shown}, and not ${String(accepted[0])}`;
  }
}

/** Returns no rows if the root does not answer. */
export async function viewFromRoot({ runs, clock }: MachineTree): Promise<readonly TreeRow[]> {
  const answers: (readonly TreeRow[])[] = [];
  const view = runs.runningAt(ROOT)?.node.tree(ROOT);
  void view?.then((rows) => answers.push(rows));
  await clock.runUntil(() => answers.length > 0, { withinMs: 10_000 });
  return answers[0] ?? [];
}

/** Call it when the tree has settled. */
export async function judgeView(tree: MachineTree): Promise<void> {
  const rows = await viewFromRoot(tree);
  for (const { name, path, trouble } of tree.runs.running) {
    const row = rows.find((each) => each.path === path);
    const shown = [row?.machineState, row?.trouble ?? null];
    if (isDeepStrictEqual(shown, [path === ROOT ? "leading" : "following", trouble])) continue;
    tree.history.breaks("tree-view", `the row of ${name} has ${JSON.stringify(shown)}`);
  }
}

/** Returns a check that the machines which run now are still running, apart from the excused ones. */
export function expectRunning(tree: MachineTree, rule: MachineRule, isExcused: (run: Run) => boolean): () => void {
  const before = tree.runs.running;
  return () => {
    for (const run of before)
      if (!isRunning(run) && !isExcused(run)) tree.history.breaks(rule, `${run.name} has ended`);
  };
}
