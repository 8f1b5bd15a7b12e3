/** The model of one tested tree: its first state, the moves from each state, and what `check` sees after a move. */
import { machinesOfStarters } from "../../../machine-nodes/children.js";
import { type MachineHost, machineHostOf } from "../../../machine-nodes/host.js";
import type { Node } from "../../../node-api/node.js";
import { lastToken } from "../../../tree/protocol/path.js";
import { type MachineView, viewOf } from "../../../statechart/view.js";
import { type MachineRun, SETTLE_MS } from "../runs/machine-run.js";
import type { MachineSituation, MachineTestSettings, SentEvent } from "../options.js";
import { lateMsOf } from "../races/race-steps.js";
import { type Move, Moves } from "./moves.js";
import { type RealStart, withDatesOf } from "./real-start.js";
import { nodeAt } from "./scope.js";
import { childrenOf, isDown, isRunning, type Member, type ModelState, type Plan } from "./state.js";
import { ModelTree } from "./tree.js";
import type { SavedOutside } from "./value-text.js";

export interface Stepped {
  readonly state: ModelState;
  /** What the tested node's machine has sent in the step. */
  readonly sent: readonly SentEvent[];
  /** Whether a misspelt event has arrived for the first time. */
  readonly hasNewSlip: boolean;
}

export class Model {
  /** The state before the start, whose only move is the start. */
  readonly origin: ModelState;
  /** Stands for the tested node in the latest state. */
  readonly node: Node;
  readonly #tree: ModelTree;
  readonly #moves: Moves;
  readonly #start: Move;
  readonly #realStart: RealStart | undefined;

  /** The run has not started, and never does. It lends its node's options. `realStart` is that of another run. */
  constructor(run: MachineRun, settings: MachineTestSettings, realStart?: RealStart) {
    const { node, core, clock } = run.tree;
    const tree = new ModelTree(node.path, settings, core.options.commandTimeoutMs);
    this.origin = {
      members: {},
      calls: [],
      timers: [],
      locks: [],
      lastLockToken: 0,
      nowMs: clock.wallNow(),
      downSinceMs: null,
    };
    this.node = nodeAt(tree.draft, node.path);
    this.#tree = tree;
    this.#realStart = realStart;
    this.#moves = new Moves(tree, lateMsOf(core.options));
    this.#start = { id: () => "start", overtaken: [], take: () => tree.startAll(planOf(run)) };
  }

  /** The date in the latest state. It also goes back. */
  get nowMs(): number {
    return this.#tree.draft.state.nowMs;
  }

  movesFrom(state: ModelState): readonly Move[] {
    if (state === this.origin) return [this.#start];
    return isRunning(state, this.#tree.root) ? this.#moves.from(state) : [];
  }

  /** @throws ModelGap, and what the user's code throws */
  take(from: ModelState, { overtaken, take }: Move, outside: SavedOutside | null = null): Stepped {
    const tree = this.#tree;
    const { misspeltCount } = tree;
    tree.outside = outside;
    const late = (): ModelState["calls"] =>
      from.calls.map((call) => (overtaken.includes(call) ? { ...call, isLate: true } : call));
    const state = tree.step(overtaken.length === 0 ? from : { ...from, calls: late() }, take);
    const isQuiet = state.calls.every(({ to }) => isDown(state, to));
    if (isQuiet) state.nowMs += SETTLE_MS; // RAC3
    if (from === this.origin && this.#realStart !== undefined)
      Object.assign(state, withDatesOf(this.#realStart, state));
    return { state, sent: tree.calls.sent, hasNewSlip: tree.misspeltCount > misspeltCount };
  }

  /** `sentSoFar` is called only if `check` reads that field. */
  situationOf(
    from: ModelState,
    { event, outcome, delayMs }: Move,
    { state, sent }: Stepped,
    sentSoFar: () => readonly SentEvent[],
  ): Required<MachineSituation> {
    const { root } = this.#tree;
    const own = state.members[root] as Member;
    const views = viewsOf(state);
    const before = from.members[root]?.snapshot;
    const standIns = own.invocations.filter(({ name }) => name !== null);
    return {
      view: views[root] as MachineView,
      views,
      before: before ? viewOf(before) : undefined,
      event,
      outcome,
      delayMs,
      document: undefined,
      invocations: Object.fromEntries(
        standIns.map(({ name, actor, received }) => [name, { input: actor.options.input, received }]),
      ),
      sent,
      get sentSoFar() {
        return sentSoFar();
      },
      get children() {
        const running = childrenOf(state, root).filter((path) => isRunning(state, path));
        return running.map(lastToken).toSorted();
      },
      reported: own.reported,
      trouble: own.plan.machineOptions?.trouble?.(own.snapshot as never) ?? null,
      hasStopped: !isRunning(state, root),
      isSettled: state.calls.length === 0 && state.downSinceMs === null,
    };
  }
}

export function viewsOf({ members }: ModelState): Readonly<Record<string, MachineView>> {
  const views: Record<string, MachineView> = {};
  for (const [path, { snapshot }] of Object.entries(members)) {
    if (snapshot !== null && snapshot.status !== "stopped") views[path] = viewOf(snapshot);
  }
  return views;
}

function planOf({ tree: { node, core } }: MachineRun): Plan {
  const { machine, input, events, projections } = (machineHostOf(node) as MachineHost).spec;
  const { strategy, template } = core.options.supervision;
  const children = core.options.children.map(({ id, owned }) => ({
    ...(owned && machinesOfStarters.get(owned.starter)),
    id,
  }));
  return {
    machine,
    input,
    machineOptions: { ...projections, events: (events ?? undefined) as never },
    children,
    supervision: { strategy, template: template ? machinesOfStarters.get(template.start) : undefined },
  };
}
