/** The steps that the model can take from a state. A _move_ imitates a step of `race-steps.ts`, and has its `looseId`. */
import type { AnyEventObject } from "xstate";
import type { InvocationOutcome } from "../../../actors/statechart/model/stand-ins.js";
import { copyOf } from "../../actors/canonical.js";
import { outcomesOf } from "../../actors/options.js";
import { describeStep } from "../../actors/steps.js";
import { SETTLE_MS } from "../runs/machine-run.js";
import { isRetriedByHost } from "../machine-steps.js";
import type { MachineTestSettings, TakenOutcome } from "../options.js";
import { arrivalIdOf, PASS, RESTART } from "../races/race-steps.js";
import { WAIT } from "../runs/run-step.js";
import { holdersOf } from "./locks.js";
import { type Call, type Invocation, isDown, isRunning, type Member, type ModelState } from "./state.js";
import type { ModelTree } from "./tree.js";

export interface Move {
  /** Only a failure needs the id. The function must not hold a state, because the search keeps one for each path. */
  readonly id: () => string;
  /** The call that arrives. */
  readonly call?: Call;
  /** The calls that it makes late (RAC1). */
  readonly overtaken: readonly Call[];
  /** Whether it is a deviation even if it overtakes nothing (RAC2). */
  readonly isDeviation?: boolean;
  readonly isSample?: boolean;
  /** These three are for `check`. */
  readonly event?: AnyEventObject | undefined;
  readonly outcome?: TakenOutcome;
  readonly delayMs?: number | undefined;
  readonly take: () => void;
}

export class Moves {
  readonly #tree: ModelTree;
  readonly #lateMs: number;

  /** `lateMs` is the longest time that a call may be late, or a machine down (RAC4). */
  constructor(tree: ModelTree, lateMs: number) {
    this.#tree = tree;
    this.#lateMs = lateMs;
  }

  from(state: ModelState): readonly Move[] {
    const deliverable = state.calls.filter(({ to }) => !isDown(state, to));
    const timely = deliverable.filter(({ isLate }) => !isLate);
    const running = Object.keys(state.members).filter((path) => isRunning(state, path));
    const mayRestart = state.downSinceMs !== null && deliverable.length === 0; // RAC3
    return [
      ...deliverable.map((call) => this.#arrival(call, timely)),
      ...(mayRestart ? [this.#restart()] : []),
      ...this.#tree.settings.events.map((event) => this.#sample(event, timely)),
      ...running.flatMap((path) => this.#outcomes(path, state.members[path] as Member, timely)),
      ...[...new Set(holdersOf(state).map(({ path }) => path))].map((path) => this.#lockLoss(path, timely)),
      ...this.#timeMoves(state, timely),
      ...running.flatMap((path) => this.#crashes(state, path)),
    ];
  }

  #arrival(call: Call, timely: readonly Call[]): Move {
    const overtaken = call.isLate ? timely : timely.slice(0, timely.indexOf(call));
    return { id: idOf(arrivalIdOf(call.from, call.to)), call, overtaken, take: () => this.#tree.arrive(call) };
  }

  #restart(): Move {
    const take = (): void => {
      this.#tree.draft.state.nowMs += SETTLE_MS;
      this.#tree.restart();
    };
    return { id: idOf(RESTART), overtaken: [], take };
  }

  #sample(event: AnyEventObject, overtaken: readonly Call[]): Move {
    return { id: sampleId(event), overtaken, isSample: true, event, take: () => this.#tree.sendSample(event) };
  }

  #outcomes(path: string, { plan, invocations }: Member, overtaken: readonly Call[]): readonly Move[] {
    const { root, settings } = this.#tree;
    const isOwn = path === root;
    return invocations.flatMap((invocation, index) => {
      const { name, actor } = invocation;
      if (name === null) return [];
      const earlier = invocations.slice(0, index).filter((other) => other.name === name);
      const isRetried = plan.actor === "durable" && isRetriedByHost(plan.machine, actor.id);
      const outcomes = outcomesOfInvocation(settings, invocation).filter((each) => !(isRetried && "error" in each));
      return outcomes.map((outcome) => ({
        id: outcomeId(settings, { prefix: isOwn ? "" : `${path}: `, name, outcome, earlier }),
        overtaken,
        event: isOwn && "event" in outcome ? outcome.event : undefined,
        outcome: { name, ...(!isOwn && { path }), ...outcome },
        take: () => this.#act(path, invocation, outcome),
      }));
    });
  }

  #act(path: string, invocation: Invocation, outcome: InvocationOutcome): void {
    const tree = this.#tree;
    if ("emit" in outcome) return;
    if ("event" in outcome) return tree.send(path, copyOf(outcome.event));
    const actorId = invocation.actor.id;
    const type = `xstate.${"error" in outcome ? "error" : "done"}.actor.${actorId}`;
    tree.endInvocation(path, invocation);
    tree.send(path, { type, ...copyOf(outcome), actorId });
  }

  #lockLoss(path: string, overtaken: readonly Call[]): Move {
    return {
      id: idOf(`${path} loses its locks`),
      overtaken,
      isDeviation: true,
      take: () => this.#tree.locks.lose(path),
    };
  }

  #timeMoves({ timers, calls, nowMs, downSinceMs }: ModelState, overtaken: readonly Call[]): readonly Move[] {
    const [timer] = timers;
    if (timer === undefined) return [];
    const tree = this.#tree;
    const latestMs = Math.min(calls[0]?.sinceMs ?? Infinity, downSinceMs ?? Infinity) + this.#lateMs;
    const fire = (): void => {
      tree.draft.state.nowMs = Math.max(nowMs, timer.dueAtMs);
      tree.fire(timer);
    };
    const delayMs = timer.path === tree.root ? timer.delayMs : undefined;
    const fires = timer.dueAtMs <= latestMs ? [{ id: idOf(WAIT), overtaken, delayMs, take: fire }] : [];
    const untilMs = Math.min(timer.dueAtMs - 1, latestMs);
    if (untilMs <= nowMs || timer.isImminent === true) return fires;
    const pass = (): void => {
      tree.draft.state.timers = timers.with(0, { ...timer, isImminent: true });
      tree.draft.state.nowMs = untilMs;
    };
    return [...fires, { id: idOf(PASS), overtaken, isDeviation: true, take: pass }];
  }

  #crashes(state: ModelState, path: string): readonly Move[] {
    const tree = this.#tree;
    const { plan } = state.members[path] as Member;
    if (plan.actor !== undefined) return this.#hostCrashes(state, path);
    if (path === tree.root || plan.restart === "temporary") return [];
    const crash = (losesCalls: boolean): Move => ({
      id: idOf(`${path} crashes${losesCalls ? " and loses the calls to it" : ""}`),
      overtaken: [],
      isDeviation: true,
      take: () => tree.crash(path, { losesCalls }),
    });
    const hasIncoming = state.calls.some(({ from, to }) => to === path && from !== path);
    return hasIncoming ? [crash(false), crash(true)] : [crash(false)];
  }

  /** RAC7 */
  #hostCrashes({ members, calls }: ModelState, path: string): readonly Move[] {
    const isDurable = members[path]?.plan.actor === "durable";
    const isStored = (to: string): boolean => isDurable && to.includes("/") && members[to]?.plan.actor !== "live";
    const lost = calls.filter(({ from, to }) => from === path && !isStored(to));
    if (isDurable && lost.length === 0) return [];
    const take = (): void => this.#tree.crashHost(path, lost);
    return [{ id: idOf(`the host of ${path} crashes`), overtaken: [], isDeviation: true, take }];
  }
}

function outcomesOfInvocation(
  settings: MachineTestSettings,
  { name, actor }: Invocation,
): readonly InvocationOutcome[] {
  return outcomesOf(settings, { name, input: actor.options.input } as never, 1);
}

function idOf(id: string): () => string {
  return () => id;
}

function sampleId(event: AnyEventObject): () => string {
  return () => describeStep({ type: "send", event, validated: event });
}

interface OutcomeMove {
  readonly prefix: string;
  readonly name: string;
  readonly outcome: InvocationOutcome;
  /** The running invocations of the same actor that began before this one. */
  readonly earlier: readonly Invocation[];
}

function outcomeId(settings: MachineTestSettings, { prefix, name, outcome, earlier }: OutcomeMove): () => string {
  const textOf = (each: InvocationOutcome): string =>
    describeStep({ type: "invocation", name, identity: "", outcome: each, isUnhandled: false });
  return () => {
    const text = textOf(outcome);
    const isOvertaking = earlier.some((other) => outcomesOfInvocation(settings, other).map(textOf).includes(text));
    return prefix + text + (isOvertaking ? ` (invocation ${earlier.length + 1})` : "");
  };
}
