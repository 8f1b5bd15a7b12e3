/**
 * The option `outside`: searches the model, and repeats its failures on real nodes. The model copies states, so it takes a
 * hundred steps where real nodes take one.
 *
 * MSE1. The model only suggests paths. A test fails only if real nodes fail on one.
 * MSE2. A real run resets the outside state, so no search goes on after one. The first search ends at its first failure.
 *       If that does not repeat, a second one gathers failures until its steps are spent.
 */
import { InvalidOptionError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import type { Explorer } from "../explorer.js";
import type { Path } from "../learned-graph.js";
import type { MachineRun } from "../machine-run.js";
import type { MachineTestSettings } from "../options.js";
import type { ModelReport } from "../../../base/node-test-report.js";
import { BreadthFirstSearch } from "./breadth-first.js";

const SUSPECTS_MAX = 100;
const NOT_RUN = { steps: 0, states: 0, depth: 0, isComplete: false, unrepeated: 0 };

/** @throws NodeTestError, InvalidOptionError */
export async function searchModel(explorer: Explorer, settings: MachineTestSettings): Promise<ModelReport> {
  let start: Path = [];
  await explorer.probe(async (run) => {
    await startWithRaces(run);
    start = run.looseIds;
  });
  if (start.length === 0) return { ...NOT_RUN, gaps: ["the node does not start"] };
  const first = await searchAndConfirm(explorer, settings, { start, suspectsMax: 1 });
  if (first.unrepeated === 0) return first;
  return await searchAndConfirm(explorer, settings, { start, suspectsMax: SUSPECTS_MAX }); // MSE2
}

/** Takes the real steps that the model's first move stands for. */
export async function startWithRaces(run: MachineRun): Promise<void> {
  await run.take(run.races.begin);
  for (let [step] = run.steps; step?.kind === "recovery"; [step] = run.steps) await run.take(step);
}

async function searchAndConfirm(
  explorer: Explorer,
  settings: MachineTestSettings,
  { start, suspectsMax }: { readonly start: Path; readonly suspectsMax: number },
): Promise<ModelReport> {
  let search: BreadthFirstSearch | undefined;
  const failure = await explorer.probe((run) => {
    search = new BreadthFirstSearch(run, settings);
    return search.run(suspectsMax);
  });
  if (failure?.error instanceof InvalidOptionError) throw failure.error;
  if (failure !== null || search === undefined) return { ...NOT_RUN, gaps: [textOf(failure?.error)] };
  for (const path of search.suspects) await explorer.confirm([...start, ...path]); // MSE1
  return search.report;
}
