/** One attempt of a workstream, at the worker that runs it. */
import { outcomeOf, SNOOZED } from "../../machines/state/handler-outcome.js";
import { clip, type StreamName } from "../../machines/workstreams/desk.js";
import {
  type AttemptEnd,
  type AttemptNews,
  type Briefing,
  hasWorkspaces,
} from "../../machines/workstreams/requests.js";
import { StreamAbortedError } from "../base/errors.js";
import { guardedController } from "../base/guarded-signal.js";
import { textOf } from "../base/mishaps.js";
import { setLimit } from "../base/time/manual-clock.js";
import { asLongWait } from "../base/user-context.js";
import { isSnooze } from "../tasks/worker/snooze.js";
import { packResult } from "../tasks/client/task-values.js";
import type { UsedLease } from "../coordination/client/used-lease.js";
import { wholeStore } from "../coordination/store/store.js";
import { retryHintsOf } from "../statechart/stored-error.js";
import { reportFailure } from "./attempt-failure.js";
import type { AttemptPort } from "./attempt-port.js";
import { copyOf } from "./copy.js";
import { FileAccess } from "./files/file-access.js";
import { checkTarget, targetOf } from "./files/target.js";
import { Workspace } from "./files/workspace.js";
import { Grants } from "./grants.js";
import { Heart } from "./heart.js";
import { isOver, type Line, propose, surfaceUnlessOver } from "./line.js";
import { warnOfConflicts, withConflicts } from "./lost-changes.js";
import { Mailbox } from "./mailbox.js";
import type { ContextHandler, RunningWorkstream, WorkstreamContext } from "./running-workstream.js";
import { StateInStore } from "./shared-state.js";
import { Bell, repeat } from "./waiting.js";
import { SerialQueue } from "../base/async/serial-queue.js";
import { unlessAborted } from "../base/async/abort.js";

interface AttemptOptions extends StreamName {
  readonly line: Line;
  readonly lease: UsedLease;
  readonly token: number;
  readonly briefing: Briefing;
  /** The `blocked` of the task that carries the attempt. */
  readonly blocked: WorkstreamContext["blocked"];
}

const STOPPED: AttemptEnd = { kind: "stopped" };

const hearts = new WeakMap<AbortSignal, Heart>();

/** For the testing kit. */
export function muteAttempt(stream: RunningWorkstream): void {
  const heart = hearts.get(stream.signal);
  if (heart !== undefined) heart.isMuted = true;
}

export class Attempt {
  readonly #options: AttemptOptions;
  readonly #port: AttemptPort;
  readonly #abort = guardedController("a workstream");
  readonly #heart: Heart;
  readonly #mailbox: Mailbox;
  readonly #grants: Grants;
  readonly #state: StateInStore;
  readonly #workspace: Workspace | null;
  readonly #saves = new SerialQueue();
  readonly #checkpointPassed = new Bell();
  /** What it has proposed, and the root has not answered. */
  readonly #underWay = new Set<Promise<unknown>>();
  #isCheckpointDue: boolean;
  #hasEnded = false;

  constructor(options: AttemptOptions) {
    const { line, lease, group, id, token, briefing } = options;
    const [{ settings }, { signal }, { node, within }] = [briefing, this.#abort, line];
    const say: AttemptPort["say"] = (type, fields, until) =>
      this.#follow(propose(lease, type, { ...fields, token } as never, until));
    this.#options = options;
    this.#port = { id, settings, signal, say, within, clock: node.clock, throwIfAborted: () => this.#throwIfAborted() };
    this.#heart = new Heart(this.#port);
    this.#mailbox = new Mailbox(this.#port);
    this.#grants = new Grants(this.#port);
    const attempt = { lease, signal, follow: this.#follow };
    this.#state = new StateInStore({
      store: wholeStore(node),
      group,
      type: settings.state,
      stream: id,
      attempt,
      within,
    });
    const target = hasWorkspaces(settings) ? targetOf(line, { group, settings, signal }) : null;
    this.#workspace = target === null ? null : new Workspace(target, options, briefing);
    this.#isCheckpointDue = briefing.isCheckpointDue;
  }

  notified(news: AttemptNews): void {
    if (news.type === "attempt.questioned") this.#heart.answer(news.query);
    else if (news.type === "attempt.aborted") this.abort(new StreamAbortedError(this.#port.id, news.message));
    else if (news.type === "attempt.granted") this.#grants.granted(news.id, news.granted);
    else if (news.type === "attempt.mailed") this.#mailbox.bell.ring();
    else if (news.type === "checkpoint.due") this.#isCheckpointDue = true;
    else this.#checkpointPassed.ring();
  }

  abort(reason: unknown): void {
    this.#abort.abort(reason);
  }

  /** Resolves when the machine knows how it has ended. @throws LeaseLostError */
  async run(handler: ContextHandler): Promise<AttemptEnd["kind"]> {
    const working = this.#work(handler).catch((thrown: unknown) => this.#fail(thrown));
    const end = await unlessAborted(working, this.#port.signal).catch(() => this.#stop(working));
    this.#hasEnded = true;
    this.abort(new StreamAbortedError(this.#port.id, "its handler has ended"));
    await this.#workspace?.close();
    // Proposals keep no order: one of its writes could otherwise follow those of the next attempt.
    await Promise.allSettled(this.#underWay);
    await this.#tell(end).catch((error: unknown) => {
      if (isOver(error)) throw error;
      reportFailure(this.#options, error);
      return this.#port.say("attempt.end", { end: outcomeOf({ type: "unstorable", error: toFailure(error) }).error });
    });
    return end.kind;
  }

  /** After an abort, a handler mostly throws because of it. */
  #fail(thrown: unknown): AttemptEnd {
    if (!isSnooze(thrown) && !this.#port.signal.aborted) reportFailure(this.#options, thrown);
    const failure = toFailure(thrown);
    if (isSnooze(thrown)) return failure;
    return { ...failure, message: clip(withConflicts(failure.message, this.#workspace?.conflicts ?? [])) };
  }

  async #tell(end: AttemptEnd): Promise<void> {
    const checked = end.kind === "returned" ? { ...end, result: packResult("result", end.result, copyOf) } : end;
    await this.#port.say("attempt.end", { end: checked, status: this.#heart.status });
  }

  /**
   * Nobody can kill a function: a handler that ignores its signal for `graceMs` is left behind. If the attempt waits for the root
   * just then, the handler may only be waiting, too: it gets that time once more after the answer.
   */
  async #stop(working: Promise<unknown>): Promise<AttemptEnd> {
    const ended = working.then(() => this.#saves.run(async () => {}));
    if ((await this.#endsInGrace(ended)) || this.#underWay.size === 0) return STOPPED;
    await Promise.allSettled(this.#underWay);
    await this.#endsInGrace(ended);
    return STOPPED;
  }

  #endsInGrace(ended: Promise<void>): Promise<boolean> {
    const { clock, settings } = this.#port;
    return new Promise((resolve) => {
      const timer = setLimit(clock, () => resolve(false), settings.graceMs);
      void ended.then(() => resolve(true)).finally(() => clock.clearTimeout(timer));
    });
  }

  readonly #follow = <Answer>(answer: Promise<Answer>): Promise<Answer> => {
    this.#underWay.add(answer);
    return answer.finally(() => this.#underWay.delete(answer));
  };

  async #work(handler: ContextHandler): Promise<AttemptEnd> {
    const { line, group, briefing } = this.#options;
    const [dependencies] = await Promise.all([line.read(group, "result", briefing.dependencies), this.#state.sync()]);
    if (briefing.settings.target !== null) await checkTarget(briefing.settings.target, line.node.path);
    if (this.#workspace !== null) await this.#heart.countAsProgress(this.#workspace.open());
    warnOfConflicts(this.#options, this.#workspace?.conflicts ?? []);
    this.#throwIfAborted();
    repeat(() => this.#state.sync().catch(surfaceUnlessOver), {
      ...this.#port,
      everyMs: briefing.settings.syncIntervalMs,
    });
    const result = await handler(this.#handle(dependencies));
    await this.#mailbox.flush();
    this.#throwIfAborted();
    return { kind: "returned", result, changes: await this.#saves.run(() => this.#pack({ isLast: true })) };
  }

  /** To look at the lease ends it if its time is up: after a stall no timer has told yet. */
  #signal(): AbortSignal {
    const { signal } = this.#options.lease;
    if (signal.aborted) this.abort(signal.reason);
    return this.#port.signal;
  }

  #throwIfAborted(): void {
    this.#signal().throwIfAborted();
  }

  #handle(dependencies: RunningWorkstream["dependencies"]): WorkstreamContext {
    const { id, token, briefing } = this.#options;
    const { name: group, input, partial, attempt, settings } = briefing;
    const files = new FileAccess(this.#port, this.#grants, this.#workspace);
    const signal = (): AbortSignal => this.#signal();
    const stream: WorkstreamContext = {
      id,
      group,
      input,
      dependencies,
      partial,
      attempt,
      token,
      get signal() {
        return signal();
      },
      state: this.#state,
      get workspace() {
        return files.folder;
      },
      report: this.#heart.report,
      heartbeat: this.#heart.heartbeat,
      onQuery: this.#heart.onQuery,
      blocked: (options, wait) => this.#heart.countAsProgress(this.#askForHelp(options, wait)),
      save: async (value, wait) =>
        void (await this.#port.within(wait, () => this.#save(value, { isCheckpoint: false }))),
      checkpoint: (value, wait) => this.#port.within(wait, () => this.#checkpoint(value)),
      send: this.#mailbox.send,
      broadcast: this.#mailbox.broadcast,
      receive: this.#mailbox.receive,
      request: this.#grants.request,
      lockFile: files.lockFile,
      readFile: files.readFile,
      writeFile: files.writeFile,
    };
    hearts.set(stream.signal, this.#heart);
    // A stream without a workspace can be spread, too.
    return Object.defineProperty(stream, "workspace", { enumerable: settings.target !== null });
  }

  readonly #askForHelp: WorkstreamContext["blocked"] = (options, wait) => {
    const signal = this.#signal();
    if (signal.aborted) return Promise.reject(signal.reason as Error);
    return unlessAborted(this.#options.blocked(options, wait), signal);
  };

  async #checkpoint(partial: unknown): Promise<boolean> {
    this.#throwIfAborted();
    this.#heart.report();
    if (!this.#isCheckpointDue) return false;
    this.#isCheckpointDue = false;
    return this.#save(partial, { isCheckpoint: true }).catch((error: unknown) => {
      this.#isCheckpointDue = true;
      throw error;
    });
  }

  async #save(value: unknown, { isCheckpoint }: { readonly isCheckpoint: boolean }): Promise<boolean> {
    const [{ read }, partial] = [this.#mailbox, copyOf("partial", value)];
    return this.#saves.run(async () => {
      if (this.#hasEnded) this.#throwIfAborted();
      await this.#mailbox.flush();
      const [changes, passed] = [await this.#pack({ isLast: false }), this.#checkpointPassed.next()];
      // Its workspace may have been removed while it was packed.
      if (this.#hasEnded) this.#throwIfAborted();
      const isPaused = await this.#port.say("attempt.save", { partial, changes, read, isCheckpoint });
      if (isPaused) await this.#workspace?.handOver();
      else await this.#workspace?.supersede(changes);
      if (isPaused) await this.#resume(passed);
      return isPaused;
    });
  }

  async #resume(passed: Promise<void>): Promise<void> {
    await asLongWait(unlessAborted(passed, this.#port.signal));
    if (this.#workspace !== null) await this.#heart.countAsProgress(this.#workspace.refresh());
    await this.#state.sync();
  }

  async #pack(options: { readonly isLast: boolean }): Promise<string | null> {
    return this.#workspace === null ? null : this.#heart.countAsProgress(this.#workspace.pack(options));
  }
}

function toFailure(thrown: unknown): Extract<AttemptEnd, { readonly kind: "threw" }> {
  const snoozed = isSnooze(thrown) && { code: SNOOZED };
  return { kind: "threw", message: clip(textOf(thrown)), isFinal: false, ...retryHintsOf(thrown), ...snoozed };
}
