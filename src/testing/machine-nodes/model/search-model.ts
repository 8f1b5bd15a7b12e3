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
import type { MachineTestSettings } from "../options.js";
import type { ModelReport } from "../../../base/node-test-report.js";
import { searchBreadthFirst } from "./breadth-first.js";
import { searchLateRounds } from "./late-rounds.js";
import { type RealStart, startWithRaces } from "./real-start.js";
import { type SearchOptions, Visits } from "./visits.js";

const SUSPECTS_MAX = 100;
/** For each of `maxSteps`, the model's steps so far when each search ends. */
const STEPS_FACTORS = { breadthFirst: 100, lateRounds: 130 } as const;
const NOT_RUN = { steps: 0, states: 0, depth: 0, isComplete: false, unrepeated: 0 };

/** @throws NodeTestError, InvalidOptionError */
export async function searchModel(explorer: Explorer, settings: MachineTestSettings): Promise<ModelReport> {
  let start: RealStart | undefined;
  await explorer.probe(async (run) => {
    start = await startWithRaces(run);
  });
  if (start === undefined) return { ...NOT_RUN, gaps: ["the node does not start"] };
  const first = await searchAndConfirm(explorer, settings, { start, suspectsMax: 1 });
  if (first.unrepeated === 0) return first;
  return await searchAndConfirm(explorer, settings, { start, suspectsMax: SUSPECTS_MAX }); // MSE2
}

async function searchAndConfirm(
  explorer: Explorer,
  settings: MachineTestSettings,
  { start, suspectsMax }: SearchOptions,
): Promise<ModelReport> {
  let search: { readonly paths: readonly Path[]; readonly report: ModelReport } | undefined;
  const failure = await explorer.probe(async (run) => {
    const visits = new Visits(run, settings, { start, suspectsMax });
    const report = await visits.withModelDate(() => searchAll(visits, settings.maxSteps ?? 0));
    search = { paths: [...visits.suspects, ...visits.slips], report };
  });
  if (failure?.error instanceof InvalidOptionError) throw failure.error;
  if (failure !== null || search === undefined) return { ...NOT_RUN, gaps: [textOf(failure?.error)] };
  for (const path of search.paths) await explorer.confirm([...start.path, ...path]); // MSE1
  return search.report;
}

async function searchAll(visits: Visits, maxSteps: number): Promise<ModelReport> {
  const { states, depth, hasSeenAll } = await searchBreadthFirst(visits, STEPS_FACTORS.breadthFirst * maxSteps);
  const hasSeenAllRounds = await searchLateRounds(visits, STEPS_FACTORS.lateRounds * maxSteps);
  const gaps = [...visits.gaps];
  const unrepeated = visits.suspects.length;
  const isComplete = hasSeenAll && hasSeenAllRounds && !visits.hasCutPath && gaps.length + unrepeated === 0;
  return { steps: visits.stepCount, states, depth, isComplete, unrepeated, gaps };
}
