/** The world outside the machine. It checks each effect against the history, and fails the steps that it was told to. */
import { type AnyStateMachine, createMachine } from "xstate";
import { attemptOf } from "../../../src/actors.js";
import type { Node } from "../../../src/index.js";
import { propertyOf } from "../../../src/base/mishaps.js";
import { tasks } from "../../../src/services.js";
import type { Claim, Database } from "./database.js";
import { type Applied, nameOf, type RecorderContext, type RecorderEvent } from "./events.js";
import type { History } from "./history.js";
import type { Journal, Problem } from "./journal.js";
import type { Environment, Job } from "./machine.js";

/** The process of a host. */
export interface HostProcess {
  readonly name: string;
  readonly node: Node;
  /** Whether its node runs the machine of `Effects.listener`. */
  readonly isListening: boolean;
  crash(): void;
}

/** An event that an actor has sent to itself. It is lost only if the actor moves, is paused or ends. */
interface OwnEvent extends Applied {
  readonly claim: Claim;
}

export class Effects {
  /** How often the timer, message, result or invocation (`run`) of this name is still to fail. */
  readonly failures = new Map<string, number>();
  /** The `op`s of the promises that end their process. */
  readonly fatal = new Set<string>();
  /** Whether each promise also waits for a task, through its own node. */
  isUsingNode = false;
  /** How many promises were aborted in order to run again. */
  moved = 0;
  readonly #history: History;
  readonly #journal: Journal;
  readonly #database: Database;
  readonly #seen = new Set<string>();
  /** The event whose action ran last, by the life of its actor. */
  readonly #lastActed = new Map<string, string>();
  /** The cause of each invocation by its key, and its key by its cause. */
  readonly #pairs = new Map<string, string>();
  /** The claim under which each promise has succeeded. */
  readonly #succeeded = new Map<string, Claim>();
  readonly #own: OwnEvent[] = [];
  /** The promises that run on each host. */
  readonly #running = new Map<string, Set<AbortSignal>>();
  readonly #promisesMax: number;
  #runs = 0;

  constructor(history: History, journal: Journal, database: Database, promisesMax = Infinity) {
    this.#promisesMax = promisesMax;
    this.#history = history;
    this.#journal = journal;
    this.#database = database;
  }

  of(host: HostProcess): Environment {
    return {
      isPlain: false,
      listenerPath: host.isListening ? host.node.path : undefined,
      nowMs: () => host.node.clock.wallNow(),
      applying: (event) => {
        if (event.type === "fail") throw injected();
        this.#failIfTold(nameOf(event));
      },
      acted: (effect, applied) => this.#acted(effect, applied),
      work: (job, self, signal) => this.#work(host, job, attemptOf(self).idempotencyKey, signal),
      produce: (cause, send) => this.#produce(host, cause, send),
    };
  }

  /** Returns a machine for a host's node, which checks what the host's actors send to it. */
  listener(): AnyStateMachine {
    return createMachine({ on: { applied: { actions: ({ event }) => this.#heard(event as unknown as Applied) } } });
  }

  /** An event of an actor's own that still has to be applied, or null. */
  unfinished(): Problem {
    const owed = this.#own.find(
      (own) => !this.#history.places.has(nameOf(own.event)) && this.#isUninterrupted(own, own.claim),
    );
    return owed === undefined ? null : ["overload", `${nameOf(owed.event)} of ${owed.id} was dropped`];
  }

  async #work(host: HostProcess, job: Job, key: string, signal: AbortSignal): Promise<void> {
    const { op, ms = 0 } = job.event;
    const claim = this.#claimOf(host, job);
    this.#invoked(job, key);
    if (claim !== undefined && this.#succeeded.get(op) === claim) this.#checkRepetition(job, claim);
    const slept = new Promise<void>((resolve) => host.node.clock.setTimeout(resolve, ms));
    const running = this.#running.get(host.name) ?? new Set();
    this.#running.set(host.name, running.add(signal));
    if (running.size > this.#promisesMax)
      this.#journal.violated("overload", `${host.name} runs ${running.size} promises`);
    signal.addEventListener("abort", () => running.delete(signal) && this.#aborted(job, claim, signal.reason));
    try {
      await (this.isUsingNode ? Promise.race([slept, awaitTask(host.node, key)]) : slept);
    } finally {
      running.delete(signal);
    }
    if (signal.aborted) return;
    if (this.fatal.has(op)) {
      this.#journal.note(`${op} ends ${host.name}`);
      host.crash();
      return await new Promise(() => {});
    }
    this.#checkParent(job, claim);
    this.#failIfTold(`run ${op}`);
    if (claim !== undefined) this.#succeeded.set(op, claim);
  }

  /** Code that cancels an outside job on `STATE_EXITED` must never cancel one that the actor still waits for. */
  #aborted(job: Job, claim: Claim | undefined, reason: unknown): void {
    const { op } = job.event;
    const code = propertyOf(reason, "code");
    this.#journal.note(`${op} is aborted: ${String(code)}`);
    if (code === "ACTOR_MOVED") return void this.moved++;
    const isAwaited =
      this.#database.claimOf(job.id) === claim && this.#history.actors.get(job.id)?.reference.jobs.has(op) === true;
    if (code === "STATE_EXITED" && (claim === undefined || !isAwaited)) return;
    this.#journal.violated("invocations", `${op} was aborted with ${String(code)}, and is still awaited`);
  }

  /** A callback runs again on each owner, so the names of its events differ from run to run. Its last one stops it. */
  #produce(host: HostProcess, cause: Applied, send: (event: RecorderEvent) => void): void {
    const { type, op, count = 2 } = cause.event;
    const claim = this.#claimOf(host, cause);
    const run = `${op}.${++this.#runs}`;
    this.#journal.note(`${host.name} sends the events of ${run}`);
    const events = Array.from({ length: count }, (_, place): RecorderEvent => ({ type: "own", op: `${run}.${place}` }));
    if (type === "stream") events.push({ type: "stop", op: run, other: op });
    for (const event of events) {
      if (claim !== undefined) this.#own.push({ ...cause, event, claim });
      send(event);
    }
  }

  /** The latest claim of the actor's shard, if this host has it. */
  #claimOf({ name }: HostProcess, { id }: Applied): Claim | undefined {
    const claim = this.#database.claimOf(id);
    return claim?.connection.name === name ? claim : undefined;
  }

  #isUninterrupted({ id, life }: Applied, claim: Claim | undefined): boolean {
    const stored = this.#history.actors.get(id);
    const isRunning = stored?.life === life && stored.row.status === "active" && !stored.wasPaused;
    return isRunning && claim !== undefined && this.#database.claimOf(id) === claim;
  }

  #checkRepetition(job: Job, claim: Claim): void {
    const { op } = job.event;
    const mayHaveFailed = this.failures.has(`result ${op}`) || this.failures.has(`report ${op}`);
    if (mayHaveFailed || !this.#isUninterrupted(job, claim)) return;
    this.#journal.violated("overload", `${op} has succeeded, and runs again under the same claim`);
  }

  /** A reference to the actor shows each step whose actions have run, and nothing of a failed step. */
  #checkParent(job: Job, claim: Claim | undefined): void {
    if (job.parent === undefined || !this.#isUninterrupted(job, claim)) return;
    const { log } = (job.parent.getSnapshot() as { readonly context: RecorderContext }).context;
    const acted = this.#lastActed.get(job.life);
    const failed = log.find(({ type }) => type === "fail" || type === "bloat");
    if (failed !== undefined) {
      this.#journal.violated("contained-failure", `${job.event.op} sees the step of ${nameOf(failed)}, which failed`);
    } else if (acted !== undefined && !this.#history.lost.has(acted) && !log.some((entry) => nameOf(entry) === acted)) {
      this.#journal.violated("contained-failure", `${job.event.op} sees a discarded copy of ${job.id}`);
    }
  }

  #failIfTold(name: string): void {
    const left = this.failures.get(name) ?? 0;
    if (left === 0) return;
    this.failures.set(name, left - 1);
    throw injected();
  }

  #acted(effect: string, applied: Applied): void {
    const what = `the ${effect} of ${nameOf(applied.event)}`;
    if (!this.#history.mayBeCommitted(applied)) this.#journal.violated("commit-first", `${what} ran before a commit`);
    if (this.#history.lost.has(nameOf(applied.event))) return;
    if (this.#seen.has(what)) this.#journal.violated("commit-first", `${what} ran twice`);
    this.#seen.add(what);
    this.#lastActed.set(applied.life, nameOf(applied.event));
  }

  #heard(applied: Applied): void {
    const name = nameOf(applied.event);
    const what = `the sendToNode of ${name}`;
    this.#journal.note(`${what} arrives`);
    if (!this.#history.mayBeCommitted(applied)) this.#journal.violated("sent-after-commit", `${what} has no commit`);
    if (this.#history.lost.has(name)) return;
    if (this.#seen.has(what)) this.#journal.violated("sent-after-commit", `${what} arrived twice`);
    this.#seen.add(what);
  }

  /** The database may have lost the step that gave out a key. */
  #invoked(cause: Applied, key: string): void {
    const name = nameOf(cause.event);
    const { lost } = this.#history;
    if (!this.#history.mayBeCommitted(cause)) this.#journal.violated("commit-first", `${name} ran before a commit`);
    if (lost.has(name)) return;
    const holder = this.#pairs.get(key) ?? name;
    if ((this.#pairs.get(name) ?? key) !== key || (holder !== name && !lost.has(holder))) {
      this.#journal.violated("invocations", `the key ${key} of ${name} has changed, or is that of another invocation`);
    }
    this.#pairs.set(name, key).set(key, name);
  }
}

/** No worker takes the task, so this can only reject. */
async function awaitTask(node: Node, id: string): Promise<void> {
  const { result } = await tasks(node).create({ type: "unserved", id });
  await result;
}

/** A stack would be stored with the actor, and its paths would make a seed differ from machine to machine. */
function injected(): Error {
  return Object.assign(new Error("injected: it fails"), { stack: undefined });
}
