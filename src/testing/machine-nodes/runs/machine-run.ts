/**
 * One run of a node with a machine, from its start. It offers the steps that are possible now, takes one, and calls the
 * user's check.
 */
import type { AnyStateMachine } from "xstate";
import { isAvailableState } from "../../../../machines/node/available.js";
import { InvalidOptionError } from "../../../base/errors.js";
import { textOf } from "../../../base/mishaps.js";
import { lockStandIns } from "../../../coordination/locks/state-lock.js";
import { type MachineProbe, machineProbes } from "../../../machine-nodes/machine-probes.js";
import { machineContract } from "../../../machine-nodes/views/operations.js";
import type { Node } from "../../../node-api/node.js";
import type { NodeRuntime } from "../../../tree/node/runtime.js";
import { lastToken, parentPath } from "../../../tree/protocol/path.js";
import { decodePayload } from "../../../tree/protocol/payloads/payload.js";
import type { MachineView } from "../../../statechart/view.js";
import type { NodeUnderTest } from "../../nodes/options.js";
import { TestTree } from "../../nodes/test-tree.js";
import { UserCodeFailure, type UserErrors } from "../../user-errors.js";
import type { Here } from "../../world/simulated-world.js";
import { FailingStarts } from "../failing-starts.js";
import { MachineSteps } from "../machine-steps.js";
import type { MachineSituation, MachineTestSettings } from "../options.js";
import { BEGIN_RACES, RaceSteps } from "../races/race-steps.js";
import { RunActors } from "./run-actors.js";
import { RunLocks } from "./run-locks.js";
import { type Member, type ProbedNode, RunMachines } from "./run-machines.js";
import { OVER, positionOf, type RunPosition } from "./run-position.js";
import { LATE, lineOfStep, type RunStep } from "./run-step.js";
import { TestedMachine } from "../tested-machine.js";
import { TreeSteps } from "../tree-steps.js";
import { keepQuestionsFromStandIns } from "../unanswered-asks.js";

/** The time between two steps, in which children stop and reports arrive. It also makes a stale timer fire early. */
export const SETTLE_MS = 100;
const SETTLE_ROUNDS_MAX = 10;

export class MachineRun {
  /** The ids of the steps so far, their loose ids, and their descriptions. */
  readonly taken: string[] = [];
  readonly looseIds: string[] = [];
  readonly texts: string[] = [];
  readonly tree: TestTree;
  readonly machines: RunMachines;
  readonly races: RaceSteps;
  readonly actors: RunActors;
  /** With the steps that `fold` has hidden. */
  stepCount = 0;
  /** Whether `check` runs after each step. */
  isChecked = true;
  /** Whether `eventually` holds after the last step, in a healthy and settled tree. Without that option, always. */
  isAtRest: boolean;
  readonly #settings: MachineTestSettings;
  readonly #errors: UserErrors;
  readonly #treeSteps: TreeSteps;
  readonly #machineSteps: MachineSteps;
  /** The latest nodes of the children with a machine that really run without being tested, by id. */
  readonly #added = new Map<string, Node>();
  readonly #failingStarts = new FailingStarts();
  readonly #locks = new RunLocks();
  #isOver = false;
  /** Both are null until they are asked for after a step. */
  #steps: readonly RunStep[] | null = null;
  #position: RunPosition | null = null;

  /** @throws InvalidOptionError, and what `create` throws */
  constructor(create: NodeUnderTest, settings: MachineTestSettings, errors: UserErrors) {
    const { standIns, documents, seed, subtree } = settings;
    this.#settings = settings;
    this.#errors = errors;
    this.isAtRest = settings.eventually === null;
    const probed = new Map<Node, ProbedNode>();
    let isCreated = false;
    const probe = (node: Node, runtime: NodeRuntime, original: AnyStateMachine): MachineProbe | undefined => {
      if (isCreated) return this.#probeLater(node, runtime, original);
      const machine = new TestedMachine(original, settings);
      probed.set(node, { node, runtime, machine });
      return machine;
    };
    const createProbed = (here: Here): Node => {
      machineProbes.set(here.transport, probe);
      lockStandIns.set(here.transport, this.#locks);
      this.#failingStarts.attach(here.transport);
      return create(here);
    };
    const extend = (standIn: Node): void => this.#extendStandIn(standIn);
    const treeSettings = { seed, graceMs: SETTLE_MS, extend, runsMachines: subtree };
    this.tree = new TestTree(createProbed, { standIns }, errors, treeSettings);
    isCreated = true;
    const tested = probed.get(this.tree.node);
    if (tested === undefined) {
      const rule = "a function that returns a node with a machine; for other nodes, use nodePaths";
      throw new InvalidOptionError("create", create, rule);
    }
    if (documents.length > 0 && this.tree.core.parentPath === null)
      throw new InvalidOptionError("documents", documents, "left out for a root, which has no parent");
    this.machines = new RunMachines(tested);
    this.#machineSteps = new MachineSteps(this.tree, this.machines, settings);
    const port = {
      tree: this.tree,
      documents,
      added: this.#added,
      subtree: subtree ? this.machines : null,
      failingStarts: this.#failingStarts,
    };
    this.#treeSteps = new TreeSteps(port);
    this.races = new RaceSteps(this.tree, this.machines, this.#machineSteps, this.#treeSteps);
    this.actors = new RunActors(this.machines, settings, errors, (member) => this.#watch(member));
    // Otherwise no other machine is under test, so the test holds no calls.
    if (subtree) this.#watch(this.machines.own);
    else keepQuestionsFromStandIns(this.machines.own, this.machines, settings);
  }

  /** No step follows. */
  get isOver(): boolean {
    return this.#isOver;
  }

  get isHealthy(): boolean {
    return !this.#isOver && this.#treeSteps.isHealthy;
  }

  get position(): RunPosition {
    this.#position ??= this.#isOver ? OVER : positionOf(this.machines, this.#treeSteps, this.#locks);
    return this.#position;
  }

  /** The machines go on during a setback. */
  get steps(): readonly RunStep[] {
    this.#steps ??= this.#possibleSteps();
    return this.#steps;
  }

  /** The step to the next timer, even if the search offers none. Real children need the time before it. */
  get wait(): RunStep {
    const [timer] = this.machines.timers;
    const isLived = timer === undefined || !this.races.hasBegun || !this.#settings.subtree;
    return isLived ? this.#machineSteps.wait({ isHealthy: this.isHealthy }) : this.#machineSteps.fire(timer);
  }

  get documentIndex(): number {
    return this.#treeSteps.documentIndex;
  }

  get firedTimers(): ReadonlySet<string> {
    return this.#machineSteps.firedTimers;
  }

  /** @throws what the step, the user's code or the check throws */
  async take(step: RunStep): Promise<void> {
    const { tree, machines } = this;
    const before = machines.own.machine.view;
    const statesBefore = this.#descendantStates();
    const enteredBefore = tree.entered.length;
    const text = step.text ?? step.id;
    machines.beginStep();
    this.#steps = null;
    this.#position = null;
    this.stepCount++;
    this.taken.push(step.id);
    this.looseIds.push(step.looseId ?? step.id);
    this.texts.push(text);
    try {
      if (step.id !== BEGIN_RACES) this.actors.start();
      await step.take();
      await this.#settle();
    } finally {
      // An error in user code comes first, because it may be why the step has failed.
      this.#errors.assertNone();
    }
    // The machine may fail or stop its own node, which the model of the tree cannot follow.
    const hasFailedItself = step.kind === "machine" && tree.entered.slice(enteredBefore).includes("FAILED");
    this.#isOver =
      hasFailedItself ||
      this.#treeSteps.hasLeftModel ||
      this.#failingStarts.hasLeftModel ||
      this.#isFailedByDescendant ||
      this.#hasStopped;
    if (step.id === BEGIN_RACES) return;
    const changes = this.#descendantStates().filter((state) => !statesBefore.includes(state));
    const states = [this.#describeStates(), ...changes].filter(Boolean).join("; ");
    const line = lineOfStep(text, states);
    this.texts[this.texts.length - 1] = step.isLate === true ? line + LATE : line;
    await this.#check(step, before);
  }

  /** Puts one step in the place of those from this position on. */
  fold(from: number, id: string, text: string): void {
    this.taken.splice(from, Infinity, id);
    this.looseIds.splice(from, Infinity, id);
    this.texts.splice(from, Infinity, text);
  }

  /** Stops the node. */
  close(): Promise<void> {
    this.races.end();
    return this.tree.close();
  }

  /** Takes a node with a machine that is created during the run. */
  #probeLater(node: Node, runtime: NodeRuntime, original: AnyStateMachine): MachineProbe | undefined {
    const { tree } = this;
    if (!this.#settings.subtree && parentPath(node.path) === tree.node.path)
      this.#added.set(lastToken(node.path), node);
    if (!this.#settings.subtree || !node.path.startsWith(`${tree.node.path}.`)) return undefined;
    const machine = new TestedMachine(original, this.#settings, { isDescendant: true });
    this.#watch(this.machines.add({ node, runtime, machine }));
    const remote = runtime.core.options.children.filter(({ owned }) => owned === null);
    for (const { id } of remote) tree.clock.defer(() => tree.replaceRemote(`${node.path}.${id}`));
    return machine;
  }

  #watch(member: Member): void {
    this.races.watch(member);
    this.actors.watch(member);
    keepQuestionsFromStandIns(member, this.machines, this.#settings);
  }

  #possibleSteps(): readonly RunStep[] {
    if (this.#isOver) return [];
    const { tree, machines } = this;
    const failing = this.#failingStarts;
    if (failing.blocked.size > 0) return [failing.recovery(tree, machines)];
    const isMachineReady = machines.own.machine.view !== null && this.#treeSteps.isReady;
    if (this.races.hasBegun) return this.#stepsWithRaces(isMachineReady);
    const ofTree = this.#treeSteps.steps({ isMachineReady });
    const begin = this.#settings.races && this.taken.length === 0 ? [this.races.begin] : [];
    // The last step of the start may list the first children.
    if (machines.own.machine.view === null)
      return [...ofTree, ...failing.steps(tree, machines, ofTree.slice(0, 1)), ...begin];
    if (!isMachineReady) return ofTree;
    const ofMachines = [...this.#inputs(), this.#machineSteps.wait({ isHealthy: this.isHealthy })];
    const withFailure =
      this.isHealthy && !this.#treeSteps.hasRestarted ? failing.steps(tree, machines, ofMachines) : [];
    const losses = this.isHealthy && !this.#locks.hasLostOne ? this.#locks.losses("setback") : [];
    return [...ofMachines, ...withFailure, ...losses, ...ofTree];
  }

  /** Such a run has no setbacks, but it has the steps of the node's start. */
  #stepsWithRaces(isMachineReady: boolean): readonly RunStep[] {
    if (isMachineReady && this.#treeSteps.isHealthy)
      return this.races.stepsWith([...this.#inputs(), ...this.#locks.losses("race")]);
    return this.#treeSteps.steps({ isMachineReady }).filter(({ kind }) => kind === "recovery");
  }

  #inputs(): readonly RunStep[] {
    return [...this.#machineSteps.samples(), ...this.#machineSteps.outcomes(), ...this.#treeSteps.documentSteps()];
  }

  /** The model does not know the descendants' restarts, which may exceed a limit during any step. */
  get #isFailedByDescendant(): boolean {
    return this.#settings.subtree && this.#treeSteps.isReady && !isAvailableState(this.tree.node.state);
  }

  get #hasStopped(): boolean {
    const { isLeaving, isOver } = this.tree.core;
    return isLeaving || isOver || this.machines.own.machine.view?.status === "done";
  }

  /** A stand-in takes any event, so that none is logged as dropped. */
  #extendStandIn(standIn: Node): void {
    standIn.serve(machineContract, { send: () => undefined as never });
    if (standIn.path === this.tree.core.parentPath) this.#treeSteps.parentCreated(standIn);
  }

  #describeStates(): string {
    const { view, states } = this.machines.own.machine;
    const notes = [view?.status ?? "active", this.tree.node.state];
    const unusual = notes.filter((note) => note !== "active" && note !== "SYNCHRONIZED");
    return [...states, ...unusual.map((note) => `(${note})`)].join(" ");
  }

  #descendantStates(): readonly string[] {
    const withStates = this.machines.descendants.filter(({ machine }) => machine.states.length > 0);
    return withStates.map(({ prefix, machine }) => prefix + machine.states.join(" "));
  }

  /** Lets the tree work until the machines are quiet, and the user's listeners have ended. */
  async #settle(): Promise<void> {
    const { clock, node } = this.tree;
    if (node.state === "DISCONNECTED") return clock.advance(0); // Its retry is the next step.
    for (let round = 0; round < SETTLE_ROUNDS_MAX; round++) {
      await (this.races.hasBegun ? this.races.workWithoutTime() : clock.advance(0));
      // Only the date moves, so that what has crashed stays down.
      if (!this.races.isSettled) return clock.skip(this.races.isQuiet ? SETTLE_MS : 0);
      const countBefore = this.machines.eventCount;
      await (this.races.hasBegun ? this.races.pass(SETTLE_MS) : clock.advance(SETTLE_MS));
      const isBusy = this.machines.eventCount > countBefore || this.machines.areRetrying;
      if (!isBusy && !this.#errors.hasPending) return;
    }
  }

  async #check({ event, outcome }: RunStep, before: MachineView | null): Promise<void> {
    const { node, runtime, machine } = this.machines.own;
    const { view, record, sentSoFar, runningStandIns } = machine;
    if (view === null) return;
    const { reporter, troubles } = runtime;
    const reportedBytes = reporter.reported?.state ?? null;
    const running = node.whichChildren().filter(({ state }) => state === "running");
    const situation: Required<MachineSituation> = {
      view,
      views: this.machines.views,
      before: before ?? undefined,
      event,
      outcome,
      delayMs: record.delayMs,
      document: this.#settings.documents[this.#treeSteps.documentIndex],
      invocations: Object.fromEntries(runningStandIns.map(({ name, input, received }) => [name, { input, received }])),
      sent: record.sent,
      sentSoFar,
      children: running.map(({ id }) => id).toSorted(),
      reported: reportedBytes === null ? undefined : decodePayload(reportedBytes, "state"),
      trouble: troubles?.reason || null,
      hasStopped: this.#hasStopped,
      isSettled: this.races.isSettled,
    };
    try {
      if (this.isChecked) await this.tree.finish(this.#settings.check(node, situation));
    } catch (cause) {
      const hint = situation.isSettled ? "" : `\nisSettled is false here: ${this.races.unsettledText}`;
      throw new UserCodeFailure(`the check has failed: ${textOf(cause)}${hint}`, { cause });
    }
    if (this.#settings.eventually !== null) this.isAtRest = await this.#holdsEventually(situation);
  }

  async #holdsEventually(situation: Required<MachineSituation>): Promise<boolean> {
    if (!this.isHealthy || !situation.isSettled) return false;
    try {
      const holds = this.#settings.eventually?.(this.tree.node, situation);
      if (holds instanceof Promise) await this.tree.finish(holds);
      return Boolean(await holds);
    } catch (cause) {
      throw new UserCodeFailure(`eventually must return true or false, but has thrown: ${textOf(cause)}`, { cause });
    }
  }
}
