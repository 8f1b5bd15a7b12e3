/**
 * One durable actor in a simulated tree: a root that calls it, and one host at a time. Only a `wait` step advances the
 * date, so no timer of the machine fires during a crash or a move.
 */
import { asResolved } from "../../base/logging/resolve-logger.js";
import { actors } from "../../actors/cluster/actors.js";
import type { ActorsOf } from "../../actors/cluster/api.js";
import type { StreamChunk } from "../../actors/kind/chunks.js";
import type { ActorExplanation } from "../../actors/kind/views.js";
import { memoryActors } from "../../actors/state/memory.js";
import { memoryLog } from "../../log/memory-log.js";
import { propertyOf } from "../../base/mishaps.js";
import { createNode } from "../../create-node.js";
import type { Logger } from "../../tree/node/options/options.js";
import { hosting } from "../../root/hosting.js";
import { StandIns } from "../../actors/statechart/model/stand-ins.js";
import type { UserErrors } from "../user-errors.js";
import { type Here, SimulatedWorld } from "../world/simulated-world.js";
import { copyOf } from "./canonical.js";
import { ACTOR_ID, exactRetryPolicy, type Retry, START_MS } from "./model-run.js";
import type { ActorFault, TestSettings } from "./options.js";
import { type InvocationStep, standInFor, type Step } from "./steps.js";

const ROOT = "test";
/** The limit for one call, start or stop, in virtual time. */
const WAIT_MS = 60_000;
/** How often the actor is read while it still takes steps of its own. */
const READS_MAX = 100;
/** The virtual time in which a message reaches an actor on the same host. */
const DELIVERY_MS = 500;
const ignore = (): void => {};

export class HostedActor {
  readonly world: SimulatedWorld;
  /** What a reader on the root has received. */
  readonly chunks: StreamChunk[] = [];
  readonly #settings: TestSettings;
  readonly #errors: UserErrors;
  readonly #state = memoryActors();
  readonly #actors: ActorsOf;
  #host = "a";
  /** The stand-ins of the current host. */
  #standIns = new StandIns();
  #dateMs = START_MS;
  /** The last step was an unhandled error, so the host is right to retry or to pause. */
  #isRetryExpected = false;

  constructor(settings: TestSettings, errors: UserErrors) {
    this.#errors = errors;
    this.#settings = settings;
    this.world = new SimulatedWorld({ seed: settings.seed });
    const root = this.world.process(ROOT, (here) =>
      createNode({ path: ROOT, ...this.#optionsOf(here), ...hosting(memoryLog({ clock: here.clock })) }),
    );
    this.#actors = actors(root).of(settings.kind().name);
  }

  /** A `wait` only moves the date. Its timers fire in the next `read`. */
  async take(step: Step): Promise<void> {
    const within = { timeoutMs: WAIT_MS };
    this.#isRetryExpected = step.type === "invocation" && step.isUnhandled;
    if (step.type === "create") {
      await this.#startHost();
      await this.#settle(this.#actors.create(ACTOR_ID, step.input, within));
    } else if (step.type === "send") await this.#settle(this.#actors.send(ACTOR_ID, step.event, within));
    else if (step.type === "resume") await this.#settle(this.#actors.resume(ACTOR_ID, within));
    else if (step.type === "wait") this.#dateMs += step.ms;
    else if ("emit" in step.outcome) await this.#emit(step);
    else this.#act(step);
  }

  /** Waits for the messages that the actor sends to itself. A timer may send them, and fires only in a `read`. */
  async deliverOwnMessages(count: number): Promise<void> {
    for (let delivered = 0; delivered < count; delivered++) {
      await this.read();
      await this.world.run(DELIVERY_MS);
    }
  }

  /** Resolves when a new host has loaded the actor from the storage. */
  async inject(fault: ActorFault): Promise<void> {
    const old = this.#host;
    if (fault === "crash") this.world.kill(old);
    else this.#host = old === "a" ? "b" : "a";
    await this.#startHost();
    if (fault === "crash") return;
    await this.#settle(this.world.node(old).stop());
    this.world.kill(old);
  }

  /** Returns the actor once it takes no further step. @throws what an action, timer or invocation has thrown */
  async read(): Promise<ActorExplanation> {
    for (let reads = 0; reads < READS_MAX; reads++) {
      const view = await this.#settle(this.#actors.explain(ACTOR_ID, { timeoutMs: WAIT_MS }));
      this.#errors.assertNone();
      if (view.pause !== null && !this.#isRetryExpected) throw new Error(`the actor is paused: ${view.pause.reason}`);
      if (view.timers.every(({ dueAtMs }) => dueAtMs > this.#dateMs)) return view;
    }
    throw new Error("the machine has an endless cycle of timers without a delay");
  }

  /** The retries of the actor's invocations, in the terms of the model. */
  retriesOf({ invocations }: ActorExplanation): readonly Retry[] {
    const retries = invocations.flatMap(({ retry }) => retry ?? []);
    return retries.map(({ failures, retryAtMs }) => ({ failures, inMs: Math.max(0, retryAtMs - this.#dateMs) }));
  }

  #act(step: InvocationStep): void {
    const standIn = standInFor(this.#standIns.running, step);
    if (standIn === undefined) throw new Error(`the invocation ${step.name} is not running`);
    standIn.act(copyOf(step.outcome));
  }

  /** A chunk that cannot be sent never arrives, so the reason is thrown first. */
  async #emit(step: InvocationStep): Promise<void> {
    this.#act(step);
    this.#errors.assertNone();
    const reader = this.#actors.stream(ACTOR_ID, { after: this.chunks });
    const { value } = await this.#settle(reader.next());
    await reader.return?.();
    this.chunks.push(value as StreamChunk);
  }

  async #startHost(): Promise<void> {
    const name = this.#host;
    const kind = this.#settings.kind();
    const standIns = (this.#standIns = new StandIns());
    const node = this.world.process(name, (here) => createNode({ path: `${ROOT}.${name}`, ...this.#optionsOf(here) }));
    await this.#settle(node.until("SYNCHRONIZED"));
    // The model expects every active invocation to run, however often its host was killed.
    const unbounded = { interruptionsMax: Infinity, promisesMax: Infinity, finishTimeoutMs: 0 };
    const settings = {
      ...kind.settings,
      ...unbounded,
      retry: exactRetryPolicy(kind),
      actors: standIns.replaceAll(kind.settings.actors),
    };
    const hosted = { ...kind, machine: standIns.replaceIn(kind.machine), settings };
    await this.#settle(actors(node).host([hosted], { state: this.#state }));
  }

  #optionsOf(here: Here): Here & { readonly logger: Logger } {
    const note = (fields: object, text: string): void => {
      const event = propertyOf(fields, "event");
      // Only a likely misspelling is a warning.
      if (event === "machine.unknownEvent") return this.#errors.failed("an event is misspelt", new Error(text));
      if (event !== "actor.actionFailed" && (event !== "actor.retrying" || this.#isRetryExpected)) return;
      this.#errors.failed(text, propertyOf(fields, "err"));
    };
    // The test reports the error that was thrown, not a copy.
    const logger = asResolved({ debug: ignore, info: ignore, warn: note, error: note });
    return { ...here, clock: { ...here.clock, wallNow: () => this.#dateMs }, logger };
  }

  async #settle<Value>(promise: Promise<Value>): Promise<Value> {
    let isSettled = false;
    const note = (): void => void (isSettled = true);
    promise.then(note, note);
    if (await this.world.until(() => isSettled, { withinMs: 2 * WAIT_MS })) return await promise;
    throw new Error(`the simulated tree does not answer within ${2 * WAIT_MS} ms of virtual time`);
  }
}
