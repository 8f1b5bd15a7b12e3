/**
 * The _model_ is a tree of machines without nodes. Its state is plain data, so a search can go on from any state that it
 * has seen, while real nodes must take each path from the start. This file has that data.
 */
import type { AnyActor, AnyEventObject, AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type { ProjectionOptions } from "../../../node-api/machine-options.js";
import type { KindSettings } from "../../../actors/kind/actor-kind.js";

/** The most microsteps and jobs in one step. */
const WORK_MAX = 10_000;

/** Something that the model cannot imitate. It gives up that path, and the report names the gap. */
export class ModelGap extends Error {}

/** What runs at a path, in the shape of a child's spec. */
export interface Plan {
  readonly machine: AnyStateMachine;
  readonly input?: unknown;
  readonly restart?: string | undefined;
  readonly machineOptions?: (ProjectionOptions & { readonly events?: KindSettings["events"] }) | undefined;
  readonly children?: readonly { readonly id: string }[] | undefined;
  readonly supervision?: { readonly strategy?: string; readonly template?: object | undefined } | undefined;
  /** Only for a durable or live actor. */
  readonly actor?: "durable" | "live";
}

export interface Invocation {
  readonly actor: AnyActor;
  /** The name of its stand-in. Null for `nodeChildren`. */
  readonly name: string | null;
  readonly received: readonly AnyEventObject[];
}

export interface OpenAsk {
  readonly actor: AnyActor;
  readonly askId: string;
}

/** One machine. */
export interface Member {
  readonly plan: Plan;
  readonly input: unknown;
  /** XState's id for this run of the machine. */
  readonly sessionId: string;
  /** Null from a crash until the restart. */
  readonly snapshot: AnyMachineSnapshot | null;
  readonly invocations: readonly Invocation[];
  readonly asks: readonly OpenAsk[];
  /** The `replyTo` of each question that it has taken, and has neither answered nor passed on. */
  readonly owed: readonly string[];
  /** Its running inner actors that have a `systemId`. */
  readonly registered: readonly AnyActor[];
  /** What its actions have subscribed to its end. */
  readonly observers: readonly { readonly complete?: (() => void) | undefined }[];
  readonly reported?: unknown;
  /** Its parent has listed it and no longer does. */
  readonly isUnlisted?: boolean;
}

/** The events that are on their way from one machine to another. */
export interface Call {
  readonly from: string;
  readonly to: string;
  readonly events: readonly Posted[];
  /** The events that wait for the next call (MOB1). */
  readonly behind: readonly Posted[];
  readonly sinceMs: number;
  readonly isLate: boolean;
}

export interface Posted {
  readonly event: AnyEventObject;
  /** The option of `sendToActor`. */
  readonly create?: { readonly input?: unknown } | undefined;
}

export interface Timer {
  readonly path: string;
  readonly id: string | undefined;
  readonly target: object;
  readonly event: AnyEventObject;
  readonly delayMs: number;
  readonly dueAtMs: number;
  /** Whether `cancel` can still find it by its id (`timers.ts`). */
  readonly hasHandle: boolean;
  /** Time has passed until just before it. */
  readonly isImminent?: boolean;
}

/** One invocation of `holdLock`. */
export interface LockRequest {
  readonly name: string;
  readonly path: string;
  readonly actor: AnyActor;
  /** Whether its machine has got `lock.held`. */
  readonly isGranted: boolean;
}

/** A step changes the fields of its own copy. What they hold is shared between states, and never changes. */
export interface ModelState {
  /** By path. Those that have crashed come last, in the order of their crashes. */
  members: Readonly<Record<string, Member>>;
  /** Oldest first. */
  calls: readonly Call[];
  /** Earliest first. */
  timers: readonly Timer[];
  /** Oldest first. */
  locks: readonly LockRequest[];
  lastLockToken: number;
  nowMs: number;
  /** Null unless a crashed machine has not restarted. */
  downSinceMs: number | null;
}

export function isPlan(spec: object | undefined): spec is Plan {
  return spec !== undefined && "machine" in spec;
}

export function isRunning({ members }: ModelState, path: string): boolean {
  return members[path]?.snapshot?.status === "active";
}

/** Whether calls to the path wait for a restart. */
export function isDown(state: ModelState, path: string): boolean {
  if (state.downSinceMs === null) return false;
  if (path in state.members) return !isRunning(state, path);
  // A crash has removed the descendants.
  return Object.entries(state.members).some(
    ([above, { snapshot }]) => snapshot === null && path.startsWith(`${above}.`),
  );
}

export function childrenOf({ members }: ModelState, path: string): readonly string[] {
  const prefix = `${path}.`;
  return Object.keys(members).filter((each) => each.startsWith(prefix) && !each.includes(".", prefix.length));
}

/** The state that the present step is making, and the work that the step has left. */
export class Draft {
  state: ModelState = { members: {}, calls: [], timers: [], locks: [], lastLockToken: 0, nowMs: 0, downSinceMs: null };
  /** What follows within this step, first things first. */
  jobs: (() => void)[] = [];
  /** What follows only when no other job is left. */
  lastJobs: (() => void)[] = [];
  /** The first gap of this step. The user's code may have caught its error. */
  gap: ModelGap | null = null;
  #workLeft = 0;
  #sessionCount = 0;

  begin(from: ModelState): void {
    this.state = { ...from };
    this.jobs = [];
    this.lastJobs = [];
    this.gap = null;
    this.#workLeft = WORK_MAX;
  }

  /** @throws ModelGap */
  giveUp(reason: string): never {
    this.gap ??= new ModelGap(reason);
    throw this.gap;
  }

  newSessionId(): string {
    return `x:${this.#sessionCount++}`;
  }

  /** Call it for each microstep and job. Real nodes then show whether the loop is endless. @throws beyond the bound */
  countWork(): void {
    this.#workLeft--;
    if (this.#workLeft < 0) throw new Error("a step does not end");
  }

  takeJob(): (() => void) | undefined {
    return this.jobs.shift() ?? this.lastJobs.shift();
  }

  at(path: string): Member {
    return this.state.members[path] as Member;
  }

  put(path: string, member: Member): void {
    this.state.members = { ...this.state.members, [path]: member };
  }

  change(path: string, change: Partial<Member>): void {
    this.put(path, { ...this.at(path), ...change });
  }

  remove(path: string): void {
    const { [path]: _removed, ...members } = this.state.members;
    this.state.members = members;
  }
}
