/**
 * The steps of a run with races. The real outboxes still decide what travels together and what is dropped, but each of
 * their calls to a machine under test waits for a step of its own.
 *
 * RAC1. The normal next step is the arrival of the oldest call. Any other step overtakes calls, which are then _late_.
 *       A late call may arrive after any number of steps.
 * RAC2. A step is a _deviation_ if it overtakes a call that was not late yet, lets time pass, or crashes a descendant.
 * RAC3. While a call is on its way to a running machine, only a timer or `PASS` moves the date. So a restart, which takes
 *       its real delay, waits for such calls.
 * RAC4. No call is so late, and no machine is down so long, that the runtime would drop an event or declare a node dead.
 * RAC5. A crash is a killed process: its own events that have not arrived are lost. The calls to it are lost, or wait.
 * RAC6. A machine that ends in order delivers its last events at once, as its node waits for them.
 * RAC7. When the host of an actor crashes, the actor's events are lost, except from one durable actor to another. A live
 *       actor is gone too.
 * RAC8. A reply whose asker is gone is lost when it arrives. The runtime would try it again for a while, which would never
 *       end (RAC3).
 */
import type { AnyEventObject } from "xstate";
import type { HeldPost } from "../../../machine-nodes/machine-probes.js";
import { REPLY_TO_PREFIX } from "../../../tree/protocol/reply.js";
import { canonical } from "../../actors/canonical.js";
import { describeEvent } from "../../actors/steps.js";
import type { TestTree } from "../../nodes/test-tree.js";
import type { MachineSteps } from "../machine-steps.js";
import type { Member, ProbedNode, RunMachines } from "../runs/run-machines.js";
import type { RunStep } from "../runs/run-step.js";
import { restartableOf, type TreeSteps } from "../tree-steps.js";

export const DEVIATIONS_MAX = 2;
export const BEGIN_RACES = "with races";
export const RESTART = "restart";
export const PASS = "time passes until just before the next timer";

/** The share of the runtime's limit that a delay may take. The rest is for the silence between two heartbeats. */
const LATE_SHARE = 0.8;

/** Machines whose reports keep causing each other would otherwise never end a step. */
const ROUNDS_MAX = 20;

/** A call that is on its way. */
export interface Travelling {
  readonly call: HeldPost;
  readonly from: Member;
  readonly sinceMs: number;
  /** Its events, with and without their data. */
  readonly text: string;
  readonly types: string;
  isLate: boolean;
}

export class RaceSteps {
  hasBegun = false;
  crashCount = 0;
  /** Oldest first. */
  travelling: readonly Travelling[] = [];
  readonly #tree: TestTree;
  readonly #machines: RunMachines;
  readonly #machineSteps: MachineSteps;
  readonly #treeSteps: TreeSteps;
  /** Null unless a crashed machine has not restarted. */
  #downSinceMs: number | null = null;
  /** The paths of the machines that have crashed since then. */
  readonly #crashed = new Set<string>();
  #hasEnded = false;

  constructor(tree: TestTree, machines: RunMachines, machineSteps: MachineSteps, treeSteps: TreeSteps) {
    this.#tree = tree;
    this.#machines = machines;
    this.#machineSteps = machineSteps;
    this.#treeSteps = treeSteps;
  }

  get isSettled(): boolean {
    return this.travelling.length === 0 && this.#downSinceMs === null;
  }

  /** Whether no call is on its way to a running machine, so that the date may move (RAC3). */
  get isQuiet(): boolean {
    return this.travelling.every(({ call }) => this.#isDown(call.to));
  }

  get unsettledText(): string {
    const calls = this.travelling.map(
      ({ call, text }) => `${text} ${call.events.length === 1 ? "is on its" : "are on their"} way to ${call.to}`,
    );
    return [...calls, ...(this.#downSinceMs === null ? [] : ["a crashed child has not restarted"])].join("; ");
  }

  /** Only a run's first step. */
  get begin(): RunStep {
    return { id: BEGIN_RACES, kind: "race", take: () => (this.hasBegun = true) };
  }

  watch(from: Member): void {
    from.machine.holds = (call) => {
      if (!this.hasBegun || this.#hasEnded || !isRunning(from)) return false; // RAC6
      if (this.#machines.isStandIn(call.to)) return false;
      this.travelling = [...this.travelling, this.#toTravelling(from, call)];
      return true;
    };
  }

  #toTravelling(from: Member, call: HeldPost): Travelling {
    const { asks } = this.#machines;
    const texts = call.events.map((event) => this.#textOf(event));
    return {
      call,
      from,
      sinceMs: this.#tree.clock.wallNow(),
      get text() {
        return texts.map((text) => text()).join(" and ");
      },
      types: call.events.map((event) => asks.typeOf(event)).join(),
      isLate: false,
    };
  }

  /** The text of a question or a reply changes when its ask ends. */
  #textOf(event: AnyEventObject): () => string {
    const json = jsonOf(event);
    if (json.includes(REPLY_TO_PREFIX)) return () => this.#machines.asks.describe(event);
    const text = this.#machineSteps.textOf(json, () => describeEvent(event));
    return () => text;
  }

  /** `inputs` are the samples, outcomes and documents. */
  stepsWith(inputs: readonly RunStep[]): readonly RunStep[] {
    const deliverable = this.travelling.filter(({ call }) => !this.#isDown(call.to));
    const timely = deliverable.filter(({ isLate }) => !isLate);
    const arrivals = deliverable.map((each) =>
      overtaking(this.#arrival(each), each.isLate ? timely : timely.slice(0, timely.indexOf(each))),
    );
    const others = [...inputs, ...this.#timeSteps()].map((step) => overtaking(step, timely));
    const restarts = this.#downSinceMs !== null && deliverable.length === 0 ? [this.#restart()] : []; // RAC3
    const crashes = restartableOf(this.#machines).flatMap((member) => this.#crashes(member));
    const hostCrashes = this.#machines.descendants.flatMap((member) => this.#hostCrashes(member));
    return [...arrivals, ...restarts, ...others, ...crashes, ...hostCrashes];
  }

  /** Lets the tree do all that takes no time. Reports are sent at once, because their delay would never end (RAC3). */
  async workWithoutTime(): Promise<void> {
    const { clock } = this.#tree;
    await clock.advance(0);
    for (let round = 0; round < ROUNDS_MAX; round++) {
      const countBefore = this.#machines.eventCount;
      for (const each of this.travelling) if (!isRunning(each.from)) this.#takeOut(each).make(); // RAC6
      for (const { runtime } of this.#machines.running) runtime.reporter.reported?.flush();
      await clock.advance(0);
      if (this.#machines.eventCount === countBefore) break;
    }
    if (this.#downSinceMs === null || !this.#machines.areRestarted) return;
    this.#downSinceMs = null;
    this.#crashed.clear();
  }

  /** Lets time pass, but only until a machine sends an event (RAC3). */
  async pass(ms: number): Promise<void> {
    const { clock } = this.#tree;
    // The clock moves only from one timer to the next.
    clock.setTimeout(() => {}, ms);
    await clock.runUntil(() => !this.isSettled, { withinMs: ms });
  }

  /** Call it before the node stops, which would wait for the calls. */
  end(): void {
    this.#hasEnded = true;
    for (const each of this.travelling) this.#takeOut(each).lose(Infinity);
  }

  #isDown(path: string): boolean {
    const target = this.#machines.at(path);
    return this.#downSinceMs !== null && target !== undefined && !isRunning(target);
  }

  #takeOut(travelling: Travelling): HeldPost {
    this.travelling = this.travelling.filter((each) => each !== travelling);
    return travelling.call;
  }

  #arrival(travelling: Travelling): RunStep {
    const { call, from, text, types, isLate } = travelling;
    const id = `${call.to} gets ${text} from ${from.path}`;
    const sort = `${call.to} gets ${types} from ${from.path}`;
    const looseId = arrivalIdOf(from.path, call.to);
    const take = (): void => {
      this.#takeOut(travelling);
      if (this.#isForEndedAsker(call)) call.lose(call.events.length); // RAC8
      else call.make();
    };
    return { id, sort, looseId, isLate, kind: "race", path: call.to, take };
  }

  #isForEndedAsker({ to, events }: HeldPost): boolean {
    const target = this.#machines.at(to);
    const isGone = target === undefined || !isRunning(target);
    return isGone && events.every((event) => this.#machines.asks.isLateReply(event));
  }

  #restart(): RunStep {
    const text = `${[...this.#crashed].join(" and ")} ${this.#crashed.size === 1 ? "restarts" : "restart"}`;
    return { id: RESTART, text, kind: "race", take: () => this.#treeSteps.restart(this.#machines) };
  }

  /** After `PASS`, a new timer fires after the running one, even if its delay is shorter. */
  #timeSteps(): readonly RunStep[] {
    const [timer] = this.#machines.timers;
    if (timer === undefined) return [];
    const { clock, core } = this.#tree;
    const sinceMs = Math.min(this.travelling[0]?.sinceMs ?? Infinity, this.#downSinceMs ?? Infinity);
    const latestMs = sinceMs + lateMsOf(core.options);
    const { held, member, event } = timer;
    const fires = held.dueAtMs <= latestMs ? [this.#machineSteps.fire(timer)] : [];
    const ms = Math.floor(Math.min(held.dueAtMs - 1, latestMs) - clock.wallNow());
    if (ms <= 0 || held.isImminent === true) return fires;
    const take = (): void => {
      held.isImminent = true;
      clock.skip(ms);
    };
    const text = fires.length > 0 ? `${PASS}, of ${member.path}` : `${Math.round(ms / 1_000)} s pass`;
    return [...fires, { id: PASS, text, sort: PASS + event, kind: "race", path: member.path, isDeviation: true, take }];
  }

  #crashes({ path, node }: Member): readonly RunStep[] {
    const outgoing = this.travelling.filter(({ from }) => from.node === node);
    const incoming = this.travelling.filter(({ call, from }) => call.to === path && from.node !== node);
    const crash = (lost: readonly Travelling[]): RunStep => {
      const name = (key: "text" | "types"): string => {
        const losses = [...outgoing, ...lost].map((each) => `${each[key]} for ${each.call.to}`);
        return `${path} crashes${losses.length === 0 ? "" : `, which loses ${losses.join(" and ")}`}`;
      };
      const take = (): void => {
        this.crashCount++;
        this.#crashed.add(path);
        this.#downSinceMs ??= this.#tree.clock.wallNow();
        for (const each of outgoing) this.#takeOut(each).lose(Infinity); // RAC5
        for (const each of lost) this.#takeOut(each).lose(each.call.events.length);
        node.fail("testNode has crashed this child");
      };
      const looseId = `${path} crashes${lost.length === 0 ? "" : " and loses the calls to it"}`;
      return {
        id: name("text"),
        sort: name("types"),
        looseId,
        kind: "race",
        path,
        isDeviation: true,
        isOfDescendant: true,
        take,
      };
    };
    return incoming.length === 0 ? [crash([])] : [crash([]), crash(incoming)];
  }

  /** RAC7 */
  #hostCrashes(member: Member): readonly RunStep[] {
    const { path, actor, machine } = member;
    if (actor === undefined) return [];
    const isStored = (to: string): boolean =>
      actor.isDurable && to.includes("/") && this.#machines.at(to)?.actor?.isDurable !== false;
    const lost = this.travelling.filter(({ from, call }) => from === member && !isStored(call.to));
    if (actor.isDurable && lost.length === 0) return [];
    const looseId = `the host of ${path} crashes`;
    const name = (key: "text" | "types"): string => {
      const losses = lost.map((each) => `${each[key]} for ${each.call.to}`);
      return `${looseId}, which loses ${[...(actor.isDurable ? [] : [path]), ...losses].join(" and ")}`;
    };
    const take = (): void => {
      this.crashCount++;
      for (const each of lost) this.#takeOut(each).lose(Infinity);
      if (!actor.isDurable) machine.actor?.stop();
    };
    const fault = { kind: "race", isDeviation: true, isOfDescendant: true } as const;
    return [{ ...fault, id: name("text"), sort: name("types"), looseId, path, take }];
  }
}

/** The loose id of the step in which a call arrives. */
export function arrivalIdOf(from: string, to: string): string {
  return `${to} gets a call from ${from}`;
}

/** The longest time that a call may be late, or a machine down (RAC4). */
export function lateMsOf({ commandTimeoutMs, failureDetector }: TestTree["core"]["options"]): number {
  return LATE_SHARE * Math.min(commandTimeoutMs, failureDetector.deadMs);
}

/** JSON is much faster than `canonical`, but rejects a bigint. */
export function jsonOf(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch {
    return canonical(value);
  }
}

function isRunning({ machine, runtime: { core } }: ProbedNode): boolean {
  return machine.view?.status === "active" && !core.isLeaving && !core.isOver;
}

/** RAC1, RAC2 */
function overtaking(step: RunStep, overtaken: readonly Travelling[]): RunStep {
  if (overtaken.length === 0) return step;
  const take = (): unknown => {
    for (const each of overtaken) each.isLate = true;
    return step.take();
  };
  return { ...step, isDeviation: true, take };
}
