/**
 * What a `PlainActor` notes about its machines' steps if its node makes crash reports. XState reports only what was
 * thrown, and by then the step may have changed its data and stopped its actors.
 */
import type { AnyActorRef, AnyEventObject, AnyMachineSnapshot, ExecutableActionObject, Snapshot } from "xstate";
import type { Clock } from "../../base/time/clock.js";
import { UNTYPED_EVENT } from "../../tree/protocol/machine-events.js";
import { type CrashCause, type FailedStep, sendsNoEvent } from "./crash-cause.js";
import { asInnerStep, FailedSteps } from "./failed-steps.js";
import { OriginalData } from "./original-data.js";
import { runningSystemIds } from "../guards/system-ids.js";

type BegunStep = Pick<FailedStep, "before" | "event" | "atMs" | "original">;

export class CrashTrail {
  readonly #clock: Clock;
  /** The step of each machine, until its effects have run. */
  readonly #begun = new WeakMap<object, BegunStep>();
  readonly #failed = new FailedSteps();
  /** The action that has thrown in each machine. */
  readonly #actions = new WeakMap<object, string>();
  /** Those at the root's failure. The error of a child makes XState stop all others before anybody hears of it. */
  #systemIds: readonly string[] | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Takes a machine's step. `before` is null for its first one. */
  follow(
    actor: AnyActorRef,
    before: AnyMachineSnapshot | null,
    event: AnyEventObject,
    take: () => Snapshot<unknown>,
  ): Snapshot<unknown> {
    const original = new OriginalData([before?.context, event]);
    this.#begun.set(actor, { before, event, atMs: Math.floor(this.#clock.wallNow()), original });
    try {
      const after = take();
      // XState gives this status for a first step that throws, and for the error of a child that no transition takes.
      if (after.status === "error") this.#fail(actor, before === null ? "step" : "actor");
      return after;
    } catch (thrown) {
      this.#fail(actor, "step");
      throw thrown;
    }
  }

  /** Runs one of the machine's actions. */
  followAction(actor: AnyActorRef, { type, params }: ExecutableActionObject, run: () => unknown): unknown {
    // XState throws for such a send only later. The step counts as failed, since nothing else can follow.
    if (sendsNoEvent(type, params)) this.#fail(actor, "step");
    if (type.startsWith("xstate.")) return run();
    try {
      return run();
    } catch (thrown) {
      this.#actions.set(actor, type);
      this.#fail(actor, "action", type);
      throw thrown;
    }
  }

  /** The step's effects have run. */
  end(actor: object): void {
    this.#begun.delete(actor);
  }

  /** Adds what it has noted to the cause of the root's crash. Call it before the root's actors are stopped. */
  complete(root: AnyActorRef, cause: CrashCause): CrashCause {
    const { original } = this.#begun.get(root) ?? {};
    const action = this.#actions.get(root);
    const systemIds = this.#systemIds ?? runningSystemIds(root, cause.before);
    return { ...cause, original, action, inner: this.#failed.below(cause), systemIds };
  }

  /** As `complete`, for an async action of any machine. Call it in the action's step, and its result at the rejection. */
  prepare(root: AnyActorRef, actor: AnyActorRef, cause: CrashCause, action: string): () => CrashCause {
    const step = this.#stepOf(actor, "action", action);
    const inner = step === null || actor === root ? null : asInnerStep(actor, step);
    const own = actor === root ? { action, original: step?.original } : { inner: inner === null ? [] : [inner] };
    return () => ({ ...cause, ...own, systemIds: runningSystemIds(root, cause.before) });
  }

  #fail(actor: AnyActorRef, thrownBy: FailedStep["thrownBy"], action?: string): void {
    const step = this.#stepOf(actor, thrownBy, action);
    if (step === null) return;
    this.#failed.add(actor, step);
    if (actor["_parent"] === undefined) this.#systemIds ??= runningSystemIds(actor, step.before);
  }

  #stepOf(actor: AnyActorRef, thrownBy: FailedStep["thrownBy"], action: string | undefined): FailedStep | null {
    const begun = this.#begun.get(actor);
    return begun === undefined || begun.event.type === UNTYPED_EVENT ? null : { ...begun, thrownBy, action };
  }
}
