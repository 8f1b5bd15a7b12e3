/** What one process does for workflows: it has executors, drives the runs that it owns, and leaves them to others when it closes. */
import type { AttemptOutcome, AttemptRules } from "../../../machines/workflows/attempts.js";
import { cancel } from "../../../machines/workflows/control.js";
import type { Recall } from "../../../machines/workflows/records.js";
import type { Run } from "../../../machines/workflows/run.js";
import type { Step } from "../../../machines/workflows/step.js";
import type { WorkflowState } from "../../../machines/workflows/views.js";
import { WaitTimeoutError, WrongStateError } from "../../errors.js";
import { callUser, codeOf, propertyOf, surface } from "../../mishaps.js";
import type { Endpoint } from "../../node/node.js";
import { instrumentsOf } from "../../node/options/instruments.js";
import type { WaitOptions } from "../../node/wait.js";
import type { Meta } from "../../protocol/messages.js";
import { Deadline } from "../../async/deadline.js";
import { tasks } from "../../services/tasks/tasks.js";
import { onAbort } from "../../shared-listeners.js";
import type { Clock } from "../../time/clock.js";
import { checkExecutors } from "../execution/agents.js";
import type { Attempt } from "../execution/attempt.js";
import { execute, type Executor } from "../execution/executor.js";
import { endOfStep, stepActivity } from "../execution/measured-steps.js";
import { type Children, runAsChild, runAsTask, runAtNode } from "../execution/remote.js";
import { sleep } from "../../async/sleep.js";
import { wallMs } from "../execution/waiting.js";
import type { StateManager } from "../state/state-manager.js";
import { childCreation } from "./creation.js";
import { Endings, type Waiter } from "./endings.js";
import { Lookout } from "./lookout.js";
import type { ResolvedOptions } from "./options.js";
import { prune } from "./retention.js";
import { type DriverPort, RunDriver } from "./run-driver.js";
import type { Operation } from "./run-writer.js";

const COMPLAIN_MS = 30_000;
/** It prunes after so long, or so many ends. */
const PRUNE_MS = 60_000;
const PRUNE_ENDS = 2_000;
/** How long it tries to write that it leaves; after that its lease tells. */
const LEAVE_MS = 2_000;

const UNWANTED = "its step does not need it any more";

export class Orchestrator implements DriverPort, Children {
  readonly id: string;
  readonly node: Endpoint;
  readonly clock: Clock;
  readonly state: StateManager;
  readonly options: ResolvedOptions;
  readonly rules: AttemptRules;
  readonly valueBytesMax: number;
  readonly drivers = new Map<string, RunDriver>();
  readonly busy = new Set<RunDriver>();
  phase: DriverPort["phase"] = "running";
  readonly #executors: Map<string, Executor>;
  readonly #lookout = new Lookout(this);
  readonly #endings: Endings;
  readonly #over = new AbortController();
  /** Aborts when it closes and has no run left. */
  readonly #emptied = new AbortController();
  #looking: Promise<void> | null = null;
  #closing: Promise<void> | null = null;
  #hasJoined = false;
  #unhook: () => void;
  #complainedMs = -Infinity;
  #endsSincePruning = 0;

  constructor(id: string, node: Endpoint, options: ResolvedOptions) {
    const { state, interruptionsMax, random, valueBytesMax, executors } = options;
    this.#executors = new Map(checkExecutors(executors));
    this.id = id;
    this.node = node;
    this.clock = node.clock;
    this.state = state;
    this.options = options;
    this.valueBytesMax = valueBytesMax;
    this.rules = { interruptionsMax, random, canRun: (type) => this.#executors.has(type) };
    this.#endings = new Endings(state);
    this.#unhook = this.#hook();
    this.clock.defer(() => this.#begin());
  }

  get signal(): AbortSignal {
    return this.#over.signal;
  }

  get hasRoom(): boolean {
    return this.phase === "running" && this.busy.size < this.options.runsMax;
  }

  get types(): readonly string[] {
    return this.phase === "running" ? [...this.#executors.keys()] : [];
  }

  register(type: string, executor: Executor): void {
    this.#executors.set(type, executor);
    this.#lookout.wakeStranded();
  }

  /** Resolves when it is written. */
  async write(id: string, operation: Omit<Operation, "caller">): Promise<void> {
    if (!this.#hasJoined && !this.signal.aborted) await this.#look();
    this.signal.throwIfAborted();
    return new Promise((resolve, reject) =>
      this.driverOf(id).writer.submit({ ...operation, caller: { resolve, reject } }),
    );
  }

  /** `start` comes first, within the same time. */
  async ended(id: string, { signal, timeoutMs }: WaitOptions, start?: () => Promise<unknown>): Promise<WorkflowState> {
    let why = "its start is not written yet, and may still be: the state does not answer";
    const timedOut = (): Error => new WaitTimeoutError(`the end of run ${id}`, timeoutMs ?? 0, why);
    const deadline = new Deadline({ clock: this.clock, timeoutMs: timeoutMs ?? null, signal, timedOut });
    let forget: (() => void) | undefined;
    try {
      if (start !== undefined) await deadline.race(start());
      this.signal.throwIfAborted();
      why = "it goes on; explain() tells what it waits for";
      return await deadline.race(
        new Promise<WorkflowState>((resolve, reject) => (forget = this.#waitFor(id, { resolve, reject }))),
      );
    } finally {
      deadline.close();
      forget?.();
    }
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  driverOf(id: string): RunDriver {
    let driver = this.drivers.get(id);
    if (driver === undefined) this.drivers.set(id, (driver = new RunDriver(id, this)));
    return driver;
  }

  forget(id: string): void {
    this.drivers.delete(id);
    this.#lookout.fill();
    if (this.phase !== "running" && this.drivers.size === 0) this.#emptied.abort();
  }

  peerWith(type: string): string | undefined {
    const able = this.#lookout.peers.filter(
      ({ id, types, hasRoom }) => id !== this.id && hasRoom && types.includes(type),
    );
    return able[Math.floor(this.rules.random() * able.length)]?.id;
  }

  perform(attempt: Attempt, step: Step): Promise<AttemptOutcome> {
    const instruments = instrumentsOf(this.node);
    if (instruments === undefined) return this.#perform(attempt, step, null);
    const activity = stepActivity(this.node.path, attempt.assignment);
    return instruments.around(activity, (meta) => this.#perform(attempt, step, meta), endOfStep);
  }

  #perform(attempt: Attempt, { vertex: { kind, type } }: Step, meta: Meta | null): Promise<AttemptOutcome> {
    if (kind === "local") return execute(this.#executors.get(type) as Executor, attempt.assignment, attempt);
    if (kind === "node") return runAtNode(this.node, attempt, meta);
    return kind === "task" ? runAsTask(this.node, attempt, meta) : runAsChild(this.node, attempt, this);
  }

  async startChild(attempt: Attempt): Promise<void> {
    await this.write(attempt.id, await childCreation(this, attempt));
  }

  cancelChild(id: string, mode: "graceful" | "immediate"): Promise<void> {
    return this.write(id, { apply: (run) => cancel(run, { mode, by: this.node.path, reason: UNWANTED }) === null });
  }

  async recall(kind: Recall["kind"], id: string): Promise<void> {
    try {
      if (kind === "task") await tasks(this.node).cancel(id, UNWANTED);
      else await this.cancelChild(id, "immediate");
    } catch (error) {
      const isAbsent =
        ["WORKFLOW_NOT_FOUND", "NOT_HOSTED"].includes(codeOf(error)) || propertyOf(error, "reason") === "UNKNOWN_TASK";
      if (!isAbsent) throw error;
    }
  }

  runEnded(run: Run): void {
    this.#endsSincePruning += 1;
    this.#endings.tell(run);
  }

  complain(error: unknown): void {
    // A node that has not started yet, or ends, is no fault.
    const isFault = this.phase === "running" && !["WRONG_STATE", "NODE_ENDED", "LEASE_LOST"].includes(codeOf(error));
    if (!isFault || this.clock.now() - this.#complainedMs < COMPLAIN_MS) return;
    this.#complainedMs = this.clock.now();
    callUser(this.options.onError, error, surface);
  }

  #waitFor(id: string, waiter: Waiter): () => void {
    const forget = this.#endings.add(id, waiter);
    // An outage ends nobody's wait; a state that was never reached does.
    if (!this.#owns(id)) this.#endings.look([id]).catch((error: unknown) => this.#hasJoined || waiter.reject(error));
    return forget;
  }

  #begin(): void {
    const { runsMax, retention } = this.options;
    void this.#repeat(() => this.#endings.look(this.#endings.ids.filter((id) => !this.#owns(id))));
    if (runsMax === 0) return;
    void this.#repeat(() => (this.phase === "leaving" ? null : this.#look()));
    let prunedMs = this.clock.now();
    void this.#repeat(() => {
      if (this.clock.now() - prunedMs < PRUNE_MS && this.#endsSincePruning < PRUNE_ENDS) return null;
      [prunedMs, this.#endsSincePruning] = [this.clock.now(), 0];
      return prune(this.state, retention, {
        nowMs: wallMs(this.clock),
        signal: this.signal,
        graceMs: 4 * this.options.pollMs,
      });
    });
  }

  async #repeat(work: () => Promise<unknown> | null): Promise<void> {
    while (!this.signal.aborted) {
      await work()?.catch((error: unknown) => this.complain(error));
      await sleep(this.clock, this.options.pollMs, this.signal);
    }
  }

  /** It owns nothing before the others can see that it lives. */
  #look(): Promise<void> {
    const look = (): Promise<unknown> => (this.options.runsMax === 0 ? this.state.peers() : this.#lookout.look());
    return (this.#looking ??= look()
      .then(() => this.#joined())
      .finally(() => (this.#looking = null)));
  }

  /** Hooks end in reverse: by now the store's host has given its own, and is still there when this one writes that it leaves. */
  #joined(): void {
    if (this.#hasJoined || this.phase !== "running") return;
    this.#hasJoined = true;
    this.#unhook();
    this.#unhook = this.#hook();
  }

  #hook(): () => void {
    return this.node.onStop("workflows", ({ signal }) => {
      onAbort(signal, () => this.#end());
      return this.close();
    });
  }

  async #close(): Promise<void> {
    await this.#enter("draining", this.options.drainMs);
    const leave = async (): Promise<void> => {
      await this.#enter("leaving", LEAVE_MS);
      await this.#looking;
      if (this.#lookout.peers.length > 0) await this.state.leave(this.id);
    };
    await Promise.race([leave().catch(() => {}), sleep(this.clock, LEAVE_MS, this.signal)]);
    this.#end();
  }

  async #enter(phase: DriverPort["phase"], withinMs: number): Promise<void> {
    this.phase = phase;
    for (const { writer } of this.drivers.values()) writer.wake();
    if (this.drivers.size > 0) await sleep(this.clock, withinMs, this.#emptied.signal);
  }

  #end(): void {
    this.#over.abort(
      new WrongStateError(
        `the workflows of ${this.node.path} are closed; their runs go on at another orchestrator, or the next one`,
      ),
    );
    this.#emptied.abort();
    this.#unhook();
    for (const driver of this.drivers.values()) {
      driver.halt(null);
      driver.writer.reject(this.signal.reason);
    }
    this.#endings.reject(this.signal.reason);
  }

  #owns(id: string): boolean {
    return this.drivers.get(id)?.isOwned === true;
  }
}
