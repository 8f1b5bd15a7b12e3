/** Barriers by name: participants anywhere in the tree wait for each other and go on together. */
import type {
  BarrierAnswer,
  BarrierDescription,
  BarrierNotice,
  BarrierOptions,
  BarrierRequest,
  Gate,
} from "../../../machines/barriers/requests.js";
import { BarrierBrokenError, WrongStateError } from "../../base/errors.js";
import { known } from "../../base/option-checks.js";
import type { Endpoint } from "../../node-api/node.js";
import { onAbort } from "../../base/shared-listeners.js";
import { answerOf } from "../client/answers.js";
import { type HostWaitOptions, type ServiceClient, WAIT_OPTIONS, waitOf } from "../client/client.js";
import { perHost, type ServiceOptions } from "../client/per-host.js";
import { type Deadline, deadlineOf } from "../../base/async/deadline.js";
import { asLongWait } from "../../base/user-context.js";
import { barrierOptions, text } from "../client/request-checks.js";
import type { ProposeOptions } from "../client/proposals.js";
import type { UsedLease } from "../client/used-lease.js";

export interface ArriveOptions {
  /** Who arrives; stays the same from one time to the next. @default the path of the node */
  readonly participant?: string;
  /** How long this call waits before it rejects with `WaitTimeoutError`, in milliseconds. The arrival still counts. @default no limit */
  readonly timeoutMs?: number;
  /** Ends the wait, which then rejects with the signal's reason. The arrival counts all the same. */
  readonly signal?: AbortSignal;
}

/** How a participant came through. */
export interface Passage {
  /**
   * Grows from one to the next: a fencing token of what is done until the next barrier.
   *
   * It does not count from 1.
   */
  readonly generation: number;
  readonly arrived: number;
  readonly expected: number;
  /** The others had gone on before. */
  readonly late: boolean;
}

/** One barrier, as one node uses it. */
export interface Barrier extends Disposable {
  readonly name: string;
  /**
   * Waits until enough have arrived.
   *
   * @throws BarrierBrokenError when that cannot be, RequestRefusedError (`reason`: `WRONG_PARTICIPANT`, `ALREADY_ARRIVED`, …),
   * LeaseLostError, the signal's reason
   */
  arrive(options?: ArriveOptions): Promise<Passage>;
  /** At a double barrier: waits until enough are there to begin. Throws as `arrive` does. */
  enter(options?: ArriveOptions): Promise<Passage>;
  /** At a double barrier: waits until enough are done. Throws as `arrive` does. */
  leave(options?: ArriveOptions): Promise<Passage>;
  /** One more is expected, from the present generation on. */
  add(participant: string, options?: HostWaitOptions): Promise<void>;
  /** One less is expected; the others may go on at once. Without participants the barrier is gone. */
  drop(participant: string, options?: HostWaitOptions): Promise<void>;
  /**
   * Who is there, and who is missing.
   *
   * It lists up to 100 arrived and 100 missing participants.
   */
  describe(options?: HostWaitOptions): Promise<BarrierDescription>;
  /** Whoever waits is told that it broke. */
  remove(options?: HostWaitOptions): Promise<void>;
  /** Who still waits here gets a WrongStateError. The barrier stays, and so do the places of this node's participants: see `drop` and `remove`. */
  close(): void;
}

export interface Barriers {
  /**
   * Makes the barrier, or finds it: all participants open it with the same options.
   *
   * @throws RequestRefusedError (`reason`: `INVALID_BARRIER`, `OTHER_BARRIER`, `TOO_MANY_BARRIERS`, `CYCLE`, …), NotHostedError
   */
  open(name: string, options: BarrierOptions, wait?: HostWaitOptions): Promise<Barrier>;
  /** The names of all barriers, oldest first. */
  list(options?: HostWaitOptions): Promise<readonly string[]>;
  /** Who is at a barrier and who is missing, without opening it. @throws RequestRefusedError (`UNKNOWN_BARRIER`) */
  describe(name: string, options?: HostWaitOptions): Promise<BarrierDescription>;
}

type AnswerOf<Type extends BarrierAnswer["type"]> = Extract<BarrierAnswer, { readonly type: Type }>;

const BARRIERS = "barriers";

const serviceOf = perHost((client) => new BarriersOfNode(client));

/**
 * The barriers of the tree that a node is in; its root hosts them, see `hosting`.
 *
 * @example
 * ```ts
 * using loaded = await barriers(node).open("loaded", { participants: 3, timeoutMs: 60_000 });
 * await loaded.arrive();
 * ```
 */
export function barriers(node: Endpoint, options?: ServiceOptions): Barriers {
  return serviceOf(node, options);
}

class BarriersOfNode implements Barriers {
  readonly #client: ServiceClient;
  /** Those at which somebody waits. Others are not kept, whether or not they are closed. */
  readonly #awaited = new Set<OpenBarrier>();

  constructor(client: ServiceClient) {
    this.#client = client;
    client.listen(BARRIERS, (content) => {
      for (const barrier of this.#awaited) barrier.notified(content as BarrierNotice);
    });
  }

  async list(options: HostWaitOptions = {}): Promise<readonly string[]> {
    return (await this.#client.askWithin<AnswerOf<"barrier.listed">>(options, BARRIERS, { type: "barrier.list" }))
      .names;
  }

  describe(name: string, options: HostWaitOptions = {}): Promise<BarrierDescription> {
    return describe(this.#client, name, options);
  }

  async open(name: string, options: BarrierOptions, wait: HostWaitOptions = {}): Promise<Barrier> {
    const request = { type: "barrier.create", name: text("name", name), ...barrierOptions(options) };
    known("wait", wait, WAIT_OPTIONS);
    const lease = await this.#client.within(wait, async (until) => {
      const opened = await this.#client.lease();
      answerOf(await opened.propose({ service: BARRIERS, request }, { until }));
      return opened;
    });
    return new OpenBarrier(this.#client, name, lease, this.#awaited);
  }
}

const kept = new WeakSet<UsedLease>();

/** Places outlast `close`, and the end of an idle lease would count as a crash. */
function keepForGood(lease: UsedLease): void {
  if (!kept.has(lease)) lease.keep();
  kept.add(lease);
}

class OpenBarrier implements Barrier {
  readonly name: string;
  readonly #client: ServiceClient;
  readonly #awaited: Set<OpenBarrier>;
  /** Those who wait for the end of a generation. */
  readonly #waiting = new Map<number, Set<(notice: BarrierNotice) => void>>();
  /** Ends of generations that came while an arrival was not answered yet: it may have been in one of them. */
  readonly #early = new Map<number, BarrierNotice>();
  /** Ends the waits when it is closed. */
  readonly #arrivals = new Set<Deadline>();
  #isClosed = false;
  #unanswered = 0;
  /** Arrivals whose generation has not ended, also those that were given up. */
  #unended = 0;
  #lease: UsedLease;

  constructor(client: ServiceClient, name: string, lease: UsedLease, awaited: Set<OpenBarrier>) {
    this.#client = client;
    this.name = name;
    this.#awaited = awaited;
    this.#lease = lease;
    keepForGood(lease);
  }

  arrive(options: ArriveOptions = {}): Promise<Passage> {
    return this.#arrive(options, null);
  }

  enter(options: ArriveOptions = {}): Promise<Passage> {
    return this.#arrive(options, "enter");
  }

  leave(options: ArriveOptions = {}): Promise<Passage> {
    return this.#arrive(options, "leave");
  }

  async add(participant: string, options?: HostWaitOptions): Promise<void> {
    text("participant", participant);
    await this.#change({ type: "barrier.join", name: this.name, participant }, options);
  }

  async drop(participant: string, options?: HostWaitOptions): Promise<void> {
    text("participant", participant);
    await this.#change({ type: "barrier.leave", name: this.name, participant }, options);
  }

  describe(options: HostWaitOptions = {}): Promise<BarrierDescription> {
    return describe(this.#client, this.name, options);
  }

  async remove(options?: HostWaitOptions): Promise<void> {
    await this.#change({ type: "barrier.remove", name: this.name }, options);
  }

  close(): void {
    this.#isClosed = true;
    for (const deadline of this.#arrivals) deadline.end(this.#closedError());
    this.#awaited.delete(this);
  }

  [Symbol.dispose](): void {
    this.close();
  }

  notified(notice: BarrierNotice): void {
    if (notice.name !== this.name) return;
    const { generation } = notice;
    if (this.#unanswered > 0) this.#early.set(generation, notice);
    const waiting = this.#waiting.get(generation) ?? [];
    this.#waiting.delete(generation);
    for (const settle of waiting) settle(notice);
  }

  async #arrive(options: ArriveOptions, gate: Gate | null): Promise<Passage> {
    known("options", options, ["participant", ...WAIT_OPTIONS]);
    const { participant = this.#client.node.path, ...wait } = options;
    text("participant", participant);
    if (this.#isClosed) throw this.#closedError();
    const { clock } = this.#client.node;
    const deadline = deadlineOf(wait, { clock, what: `the release of the barrier ${this.name}` });
    this.#arrivals.add(deadline);
    try {
      wait.signal?.throwIfAborted();
      const request = { type: "barrier.arrive", name: this.name, participant, ...(gate !== null && { gate }) } as const;
      const subject = { clock, what: "barrier", id: this.name };
      const notice = await asLongWait(deadline.race(this.#listenFor(request, deadline)), subject);
      if (notice.type === "barrier.broken") throw new BarrierBrokenError(notice);
      const { generation, arrived, expected, late } = notice;
      return { generation, arrived, expected, late };
    } finally {
      this.#arrivals.delete(deadline);
      deadline.close();
    }
  }

  #closedError(): WrongStateError {
    return new WrongStateError(`the barrier ${this.name} was closed here; open it again`);
  }

  async #listenFor(request: BarrierRequest, deadline: Deadline): Promise<BarrierNotice> {
    this.#unended++;
    this.#awaited.add(this);
    try {
      return await this.#released(request, deadline);
    } finally {
      if (--this.#unended === 0) this.#awaited.delete(this);
    }
  }

  async #released(request: BarrierRequest, deadline: Deadline): Promise<BarrierNotice> {
    let early: BarrierNotice | undefined;
    let answer;
    this.#unanswered++;
    try {
      answer = await this.#propose<"barrier.waiting" | "barrier.released">(request, {
        until: deadline.signal,
        isCommitted: true,
      });
      early = this.#early.get(answer.generation);
    } finally {
      if (--this.#unanswered === 0) this.#early.clear();
    }
    return answer.type === "barrier.released" ? answer : (early ?? this.#endOf(answer.generation));
  }

  #endOf(generation: number): Promise<BarrierNotice> {
    const { signal } = this.#lease;
    return new Promise((resolve, reject) => {
      signal.throwIfAborted();
      const forget = onAbort(signal, () => reject(signal.reason as Error));
      const waiting = this.#waiting.get(generation) ?? new Set();
      this.#waiting.set(generation, waiting);
      waiting.add((notice) => {
        forget();
        resolve(notice);
      });
    });
  }

  #change(request: BarrierRequest, options: HostWaitOptions | undefined): Promise<unknown> {
    return this.#client.within(waitOf(options), (until) => this.#propose(request, { until }));
  }

  async #propose<Type extends BarrierAnswer["type"]>(
    request: BarrierRequest,
    options: ProposeOptions,
  ): Promise<AnswerOf<Type>> {
    if (this.#lease.state === "lost") await this.#renew();
    return answerOf(await this.#lease.proposeInOrder({ service: BARRIERS, request }, options)) as AnswerOf<Type>;
  }

  /** Who lost its places takes others, if there are any. */
  async #renew(): Promise<void> {
    this.#lease = await this.#client.lease();
    keepForGood(this.#lease);
  }
}

async function describe(client: ServiceClient, name: string, wait: HostWaitOptions): Promise<BarrierDescription> {
  const request = { type: "barrier.describe", name: text("name", name) };
  return (await client.askWithin<AnswerOf<"barrier.described">>(wait, BARRIERS, request)).barrier;
}
