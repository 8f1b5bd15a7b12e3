/** The events between users' machines, as one sequence. It is made from their own histories, so it also shows the past. */
import { assertPath } from "../../../tree/protocol/path.js";
import { param } from "../params.js";
import { reading, type Source } from "../source.js";
import { hasFinished } from "../words.js";
import { type Candidates, findCandidates } from "./candidates.js";
import { readHistory, type Surroundings, unreadHistory } from "./histories.js";
import { HostClocks } from "./host-clocks.js";
import { inOrderOfWhole, onCommonClock } from "./ordered-steps.js";
import {
  chooseColumns,
  filtered,
  type History,
  type MachineStep,
  isActorName,
  isInScope,
  isProblem,
  isUnreadable,
  sendersTo,
  shortened,
} from "./selection.js";

export interface MachineColumn extends Pick<History, "name" | "type" | "status" | "state" | "problem"> {
  /** How far its clock is ahead of the others. The times of its steps are already corrected. */
  readonly clockOffsetMs: number;
}

export interface MachineSequence {
  /** Nodes in the order of the tree, and then actors. */
  readonly columns: readonly MachineColumn[];
  /** Oldest first. A sender may have no column. They have no payloads. */
  readonly steps: readonly MachineStep[];
  /** Machines that belong into the diagram or were not read, and have no column. Actors beyond the sample are not counted. */
  readonly machinesLeftOut: number;
  /** Nodes outside the scope that were not read. Events to them are not known. */
  readonly unreadElsewhere: number;
  /** Whether there are more actors than were read. */
  readonly isSample: boolean;
  readonly problems: readonly string[];
}

const NODES_READ_MAX = 24;
const ACTORS_READ_MAX = 16;
const SENDERS_READ_MAX = 12;
const CANDIDATES_KEPT_MS = 5_000;
/** Listing, reading and reading the senders follow each other. A silent machine must leave time for the rest. */
const TIME_SHARES = 6;

export const MACHINE_SEQUENCE_READINGS = {
  /** The events that the machines in the scope have received and sent. See `selection.ts` for the scope. */
  machineSequence: reading(
    { scope: param.optional(scopeParam, ""), onlyProblems: param.optional(param.flag, false) },
    async (given, { scope: named, onlyProblems }): Promise<MachineSequence> => {
      const scope = named === given.root ? "" : named;
      const source = {
        ...given,
        within: { ...given.within, timeoutMs: Math.ceil(given.within.timeoutMs / TIME_SHARES) },
      };
      const rows = await source.rows();
      const find = (): Promise<Candidates> => findCandidates(source, scope, rows);
      const candidates = await source.memo.get(["machine candidates", scope], find, candidatesKeptMs);
      const finished = new Map(rows.filter(hasFinished).map(({ path, machineState = "" }) => [path, machineState]));
      const around = { finished, durableKinds: candidates.durableKinds, clocks: new HostClocks(source) };
      // A node may have finished since the candidates were found.
      const running = { ...candidates, nodes: candidates.nodes.filter((path) => !finished.has(path)) };
      const histories = await readHistories(source, scope, running, around);
      return sequenceOf(histories, running, { scope, onlyProblems });
    },
  ),
};

function candidatesKeptMs({ problems }: Candidates): number {
  return problems.length === 0 ? CANDIDATES_KEPT_MS : 0;
}

function scopeParam(name: string, given: string): string {
  if (!isActorName(param.text(name, given))) assertPath(name, given);
  return given;
}

/** Machines outside the scope are read too, because only its receiver keeps an event. */
async function readHistories(
  source: Source,
  scope: string,
  candidates: Candidates,
  around: Surroundings,
): Promise<History[]> {
  const read = (names: readonly string[]): Promise<History[]> =>
    Promise.all(names.map((name) => readHistory(source, name, around)));
  const isRunning = (name: string): boolean => !around.finished.has(name);
  const names = new Set([
    ...(isActorName(scope) || candidates.nodes.includes(scope) || !isRunning(scope) ? [scope] : []),
    ...candidates.nodes.slice(0, NODES_READ_MAX),
    ...candidates.actors.slice(0, ACTORS_READ_MAX),
  ]);
  const first = await read([...names]);
  const senders = sendersTo(first.filter(({ name }) => isInScope(scope, name))).filter((name) => !names.has(name));
  const asked = senders.filter(isRunning).slice(0, SENDERS_READ_MAX);
  const histories = [...first, ...(await read(asked))];
  const finished = sendersTo(histories).filter((name) => !isRunning(name) && !names.has(name));
  return [...histories, ...(await read(finished))];
}

function sequenceOf(
  histories: readonly History[],
  candidates: Candidates,
  { scope, onlyProblems }: { readonly scope: string; readonly onlyProblems: boolean },
): MachineSequence {
  const whole = onCommonClock(histories);
  const offsetsByName = new Map(whole.map(({ name, estimate }) => [name, estimate.offsetMs]));
  const concernsScope = ({ to, from, isFromMachine }: MachineStep): boolean =>
    isInScope(scope, to) || (isFromMachine && isInScope(scope, from));
  const isWanted = (step: MachineStep): boolean => concernsScope(step) && (!onlyProblems || isProblem(step));
  const wanted = whole
    .map((history) => filtered(history, isWanted))
    .filter((history) => history.steps.length > 0 || isMissed(scope, history));
  const gone = new Set(histories.filter(({ isGone }) => isGone).map(({ name }) => name));
  const names = chooseColumns(wanted, scope, gone).toSorted(byPlace);
  const shown = shortened(wanted.filter(({ name }) => names.includes(name)));
  const unread = candidates.nodes.filter((path) => !offsetsByName.has(path));
  const unreadInScope = unread.filter((path) => isInScope(scope, path));
  const involved = new Set([...wanted.map(({ name }) => name), ...sendersTo(wanted), ...unreadInScope]);
  const columnOf = (name: string): MachineColumn => {
    const history = histories.find((each) => each.name === name) ?? unreadHistory(name, candidates.durableKinds);
    const { type, status, state, problem } = history;
    if (gone.has(name) && name !== scope)
      return { name, type, status: status === "finished" ? status : "ended", state, problem: "", clockOffsetMs: 0 };
    return { name, type, status, state, problem, clockOffsetMs: offsetsByName.get(name) ?? 0 };
  };
  return {
    columns: names.map(columnOf),
    steps: inOrderOfWhole(shown, whole, isWanted),
    machinesLeftOut: involved.size - names.length,
    unreadElsewhere: unread.length - unreadInScope.length,
    isSample: candidates.isSample || candidates.actors.length > ACTORS_READ_MAX,
    problems: candidates.problems,
  };
}

/** Whether the diagram must say that the machine's events are unknown. */
function isMissed(scope: string, history: History): boolean {
  if (history.name === scope) return history.problem !== "";
  return isInScope(scope, history.name) && isUnreadable(history);
}

function byPlace(one: string, other: string): number {
  return Number(isActorName(one)) - Number(isActorName(other)) || one.localeCompare(other, "en", { numeric: true });
}
