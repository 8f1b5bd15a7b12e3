/** One actor in memory: its inbox, its uncommitted steps, and what follows their commit. */
import type { AnyEventObject } from "xstate";
import { ActorError } from "../../errors.js";
import { callUser, toError } from "../../mishaps.js";
import type { Meta } from "../../protocol/messages.js";
import type { Effect } from "../../statechart/durable-logic.js";
import { StepFailure } from "../../statechart/step-failure.js";
import type { StoredActor } from "../state/state.js";
import { tooNewReason } from "./activation.js";
import { type Callee, takeCall } from "./calls.js";
import type { ShardContext } from "./context.js";
import { Invocations } from "./invocations.js";
import { type ActorRecord, fromRow } from "./record.js";
import { Revision } from "./revision.js";
import { Stepper } from "./stepper.js";
import { type Call, type Change, type Input, isCall, type Step, type StepOwner } from "./steps.js";
import { viewOf } from "./views.js";
import { WallAlarm } from "./wall-alarm.js";

export interface ResidentPort {
  /** How many inputs and steps of one actor may wait. */
  readonly pendingMax: number;
  isClosing(): boolean;
  addStep(step: Step): void;
  hasOutboxCapacity(kind: string): boolean;
  /** Gives an input to the actor with this id, and loads the actor if it sleeps. */
  post(id: string, input: Input): void;
  /** The inbox has grown or shrunk by this many inputs. */
  countInputs(change: number): void;
  setWake(id: string, atMs: number | null): void;
  publish(id: string, record: ActorRecord | null, emitted: readonly AnyEventObject[]): void;
  /** The actor may have become idle. */
  onSettled(resident: Resident): void;
}

export class Resident implements StepOwner, Callee {
  readonly id: string;
  readonly stepper: Stepper;
  readonly keys = new Set<string>();
  /** Monotonic time of its last input. */
  usedAtMs = 0;
  /** Monotonic time at which it went to the end of the idle actors; null while it is not among them. */
  queuedAtMs: number | null = null;
  /** While above 0, it stays in memory. */
  holds = 0;
  isLoaded = false;
  /** Why this host must leave the actor alone. */
  tooNew: string | null = null;
  readonly #context: ShardContext;
  readonly #port: ResidentPort;
  readonly #inbox: Input[] = [];
  #committed: ActorRecord | null = null;
  #uncommitted = 0;
  #isDraining = false;
  #invocations: Invocations | undefined;
  /** For the timers of an actor whose stored wake time says only that it has an invocation. */
  #alarm: WallAlarm | undefined;

  constructor(context: ShardContext, port: ResidentPort, id: string) {
    this.id = id;
    this.#context = context;
    this.#port = port;
    const stepperPort = {
      add: (change: Change) => this.#add(change),
      hasOutboxCapacity: (kind: string) => port.hasOutboxCapacity(kind),
    };
    this.stepper = new Stepper(context, stepperPort, id, null);
  }

  get pending(): number {
    return this.#inbox.length + this.#uncommitted;
  }

  get invocations(): number {
    return this.#invocations?.size ?? 0;
  }

  get exists(): boolean {
    return this.#committed !== null;
  }

  /** Whether it can be dropped from memory. */
  get isIdle(): boolean {
    return this.isLoaded && this.pending === 0 && this.holds === 0 && this.invocations === 0 && !this.#isDraining;
  }

  loaded(row: StoredActor | undefined): void {
    this.isLoaded = true;
    this.tooNew = row === undefined ? null : tooNewReason(this.#context.kind, row);
    if (row !== undefined && this.tooNew !== null) this.#context.observer.tooNew?.(row.version);
    else if (row !== undefined) {
      this.#committed = fromRow(row);
      this.stepper.reset(this.#committed);
      this.#context.observer.count?.("activation");
    }
    this.drain();
  }

  post(input: Input): void {
    const canPass = this.#inbox.length === 0 && this.#canDrain && !isValidating(input);
    if (canPass) return this.#drain(input);
    this.#inbox.push(input);
    this.#port.countInputs(1);
    this.drain();
  }

  retake(call: Call): void {
    this.#port.post(this.id, call);
  }

  /** Takes the inputs in the inbox, up to the first one that still waits for its schema. */
  drain(): void {
    if (this.#canDrain) this.#drain(undefined);
  }

  replay(input: Input | undefined): void {
    const { stepper } = this;
    if (this.tooNew !== null) return this.#standBack(input, this.tooNew);
    stepper.advance();
    if (input === undefined || input.type === "wake") return;
    if (isCall(input)) takeCall(this.#context, this, input);
    else if (input.type === "report") stepper.report(input, this.pending > this.#port.pendingMax);
    else if (input.type === "local") this.#takeLocal(input);
    else stepper.park(input);
    if (input.type === "message" || input.type === "resume") stepper.advance();
  }

  rollBack(): void {
    this.#uncommitted = 0;
    this.keys.clear();
    this.stepper.reset(this.#committed);
  }

  committed({ record, key, effects = [], cause }: Step): void {
    if (key !== undefined) this.keys.delete(key);
    if (record !== undefined) this.#committed = record;
    const current = this.#committed;
    if (cause !== undefined && current !== null) {
      const { kind, observer } = this.#context;
      const { revision, updatedAtMs: atMs } = current;
      const { source, event, dueAtMs } = cause;
      observer.step?.({
        kind: kind.name,
        id: this.id,
        revision,
        source,
        event,
        key,
        atMs,
        dueAtMs,
        view: () => viewOf(current),
      });
    }
    const emitted: AnyEventObject[] = [];
    const { tracing, clock } = this.#context;
    if (tracing === undefined || cause === undefined || current === null) this.#runAll(effects, emitted, null);
    else tracing.step(current, cause, clock.wallNow(), (meta) => this.#runAll(effects, emitted, meta));
    if (record !== undefined) this.#invocations?.follow(record);
    if (cause !== undefined || record === null) this.#port.publish(this.id, current, emitted);
    this.#uncommitted--;
    if (record !== undefined && this.#uncommitted > 0) this.#schedule();
    this.#settle();
  }

  /** Stops its invocations and its alarm. */
  halt(): void {
    this.#invocations?.close();
    this.#alarm?.clear();
  }

  /** Empties the inbox. */
  takeInputs(): readonly Input[] {
    return this.#inbox.splice(0);
  }

  get #canDrain(): boolean {
    return this.isLoaded && !this.#isDraining && !this.#context.hasEnded;
  }

  #drain(first: Input | undefined): void {
    this.#isDraining = true;
    if (first !== undefined) this.replay(first);
    for (let input = this.#inbox[0]; input !== undefined && !isValidating(input); input = this.#inbox[0]) {
      this.#inbox.shift();
      this.#port.countInputs(-1);
      this.replay(input);
    }
    this.#isDraining = false;
    this.#settle();
  }

  #add(change: Change): void {
    this.#uncommitted++;
    this.#port.addStep({ owner: this, ...change });
  }

  #settle(): void {
    if (this.#uncommitted > 0) return;
    this.#schedule();
    this.#port.onSettled(this);
  }

  #schedule(): void {
    const record = this.#committed;
    const { doneMs } = this.#context.kind.settings;
    const atMs = record && Revision.nextWakeOf(record, doneMs);
    const isStored = record === null || atMs === Revision.storedWakeOf(record, doneMs);
    this.#port.setWake(this.id, isStored ? atMs : null);
    if (isStored || atMs === null || this.#port.isClosing()) return this.#alarm?.clear();
    this.#alarm ??= new WallAlarm(this.#context.clock, () => this.#port.post(this.id, { type: "wake" }));
    this.#alarm.setBy(atMs);
  }

  #standBack(input: Input | undefined, reason: string): void {
    if (!isCall(input)) return;
    input.reject(new ActorError({ code: "ACTOR_TOO_NEW", kind: this.#context.kind.name, id: this.id, reason }));
  }

  /** An event from the machine's own code has no caller to fail and is not stored, so its failure is only logged. */
  #takeLocal(input: Extract<Input, { type: "local" }>): void {
    const { stepper } = this;
    const { head } = stepper;
    const { event, path } = input;
    if (head?.incarnation !== input.incarnation || head.isDone) return stepper.add({ input });
    const rejected = (thrown: unknown): void => stepper.add({ input, done: () => this.#complain("send", thrown) });
    if (typeof event === "string") return rejected(event);
    if (head.pause !== null) return rejected("the actor is paused");
    if (this.pending > this.#port.pendingMax) return this.#complain("send", "too many events wait for a commit");
    const change = stepper.attempt({ type: "event", event, path }, { source: "action", event });
    if (change instanceof StepFailure) rejected(change.thrown ?? change);
    else stepper.add({ ...change, input });
  }

  #runAll(effects: readonly Effect[], emitted: AnyEventObject[], meta: Meta | null): void {
    for (const effect of effects) this.#run(effect, emitted, meta);
  }

  #run(effect: Effect, emitted: AnyEventObject[], meta: Meta | null): void {
    if (effect.type === "action") callUser(effect.run, undefined, (thrown) => this.#complain(effect.name, thrown));
    else if (effect.type === "emit") this.#emit(effect.event, emitted);
    else if (effect.type === "send") this.#invocations?.send(effect.serial, effect.event);
    else if (effect.type === "stop") this.#invocations?.stop(effect.serial);
    else if (!this.#port.isClosing()) {
      this.#invocations ??= new Invocations(this.#context, {
        report: (input) => this.post(input),
        complain: (name, thrown) => this.#complain(name, thrown),
      });
      this.#invocations.add(effect.spec, this.#committed as ActorRecord, meta);
    }
  }

  #emit(event: AnyEventObject, emitted: AnyEventObject[]): void {
    const { name, settings } = this.#context.kind;
    const { onEmit } = settings;
    emitted.push(event);
    if (onEmit === undefined) return;
    callUser(
      () => onEmit(event, { kind: name, id: this.id }),
      undefined,
      (thrown) => this.#complain("onEmit", thrown),
    );
  }

  #complain(action: string, thrown: unknown): void {
    const fields = { kind: this.#context.kind.name, id: this.id, action, err: toError(thrown) };
    this.#context.logger.error(
      { event: "actor.actionFailed", ...fields },
      "an action failed after its step was committed",
    );
  }
}

function isValidating(input: Input): boolean {
  return isCall(input) && input.isValidating;
}
