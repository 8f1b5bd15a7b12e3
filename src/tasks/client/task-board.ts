/** How the parts of `tasks` reach the board, from one lease to the next. */
import type { RequestOf, TaskAnswer, TaskNotice, TaskRequest } from "../../../machines/tasks/requests.js";
import { RequestRefusedError } from "../../base/errors.js";
import { codeOf, surface } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { instrumentsOf } from "../../tree/node/core/endpoint-core.js";
import type { Instruments } from "../../tree/node/options/instruments.js";
import type { Clock } from "../../base/time/clock.js";
import { type HostWaitOptions, type ServiceClient, waitOf } from "../../coordination/client/client.js";
import { type AnswerTo, BoardLine, TASKS } from "./board-line.js";
import { BulkOrder } from "./bulk-order.js";
import { isOverview } from "./overviews.js";
import { OversizedError, unpackValue } from "./task-values.js";

type Listener = (line: BoardLine, notice: TaskNotice) => void;

const ANSWER_AGAIN_MS = 2_000;
/** How long the rejection of a huge value waits to learn the root's limit. */
const LIMIT_WAIT_MS = 2_000;

export class RemoteBoard {
  readonly node: Endpoint;
  readonly clock: Clock;
  /** Of this node. */
  readonly path: string;
  readonly instruments: Instruments | undefined;
  readonly bulkOrder: BulkOrder = new BulkOrder();
  readonly #client: ServiceClient;
  readonly #listener: Listener;
  #line: BoardLine | null = null;
  #namedReads = 0;

  constructor(client: ServiceClient, listener: Listener) {
    this.#client = client;
    this.#listener = listener;
    this.node = client.node;
    this.clock = client.node.clock;
    this.path = client.node.path;
    this.instruments = instrumentsOf(client.node);
    // The board tells only leases that it has heard of, and a client hears only for its latest.
    client.listen(TASKS, (notice) => listener(this.#line as BoardLine, notice as TaskNotice));
  }

  proposing(line: BoardLine, request: TaskRequest): void {
    this.bulkOrder.precede(line, request);
  }

  told(line: BoardLine, notice: TaskNotice): void {
    this.#listener(line, notice);
  }

  /** For what may be done twice: it is, if the lease is lost meanwhile. @throws NodeEndedError, NotHostedError */
  async withLine<Result>(act: (line: BoardLine) => Promise<Result>, until?: AbortSignal): Promise<Result> {
    for (;;) {
      try {
        return await act(await this.line());
      } catch (error) {
        if (codeOf(error) !== "LEASE_LOST" || until?.aborted === true) throw error;
      }
    }
  }

  async line(): Promise<BoardLine> {
    const lateResults = this.#line?.lateResults() ?? null;
    if (lateResults !== null) await lateResults;
    const lease = await this.#client.lease();
    if (this.#line?.lease !== lease) this.#line = new BoardLine(this, lease);
    return this.#line;
  }

  /** Proposes what may be decided twice. @throws RequestRefusedError, … */
  insist<Type extends TaskAnswer["type"]>(request: TaskRequest, until?: AbortSignal): Promise<AnswerTo<Type>> {
    return this.withLine((line) => line.propose<Type>(request, until), until);
  }

  /** Waits for `work` within a user's `{ timeoutMs, signal }`. Then `until` aborts. */
  async within<Value>(
    wait: HostWaitOptions | undefined,
    work: (until?: AbortSignal) => Promise<Value>,
  ): Promise<Value> {
    return await this.#client.within(waitOf(wait), work);
  }

  /** Returns the error to throw in place of `error`: for a huge value, one that names the root's limit. */
  async namingLimit(error: unknown): Promise<unknown> {
    if (!(error instanceof OversizedError)) return error;
    const ask = (until?: AbortSignal) => this.ask<"task.limits">({ type: "task.limits" }, until);
    try {
      return error.withLimit((await this.within({ timeoutMs: LIMIT_WAIT_MS }, ask)).valueBytesMax);
    } catch {
      return error;
    }
  }

  /** The board asks only once: the answer is repeated for as long as the lease lasts. */
  answer(line: BoardLine, request: TaskRequest): void {
    line.propose(request).catch((error: unknown) => {
      if (isOver(error)) return;
      surface(error, `the root did not get the report ${request.type}, which is sent again`);
      this.clock.setTimeout(() => this.answer(line, request), ANSWER_AGAIN_MS);
    });
  }

  /** Asks what changes nothing. @throws RequestRefusedError, … */
  async ask<Type extends TaskAnswer["type"]>(request: TaskRequest, until?: AbortSignal): Promise<AnswerTo<Type>> {
    const mayBeSlow = isOverview(request) || request.type === "bulk.select";
    const named = mayBeSlow && { id: `${this.node.boot} ${++this.#namedReads}` };
    const outcome = await this.#client.ask({ service: TASKS, request, ...named }, until);
    if (outcome.status !== "answered") throw new RequestRefusedError(outcome.refusal);
    return outcome.answer as AnswerTo<Type>;
  }

  /** What was too large for a notice. */
  async read(id: string, what: RequestOf<"task.read">["what"], until?: AbortSignal): Promise<unknown> {
    return unpackValue((await this.ask<"task.value">({ type: "task.read", id, what }, until)).value);
  }
}

const OVER: ReadonlySet<string> = new Set([
  "LEASE_LOST",
  "NODE_ENDED",
  "TASK_REVOKED",
  "STALE_TOKEN",
  "UNKNOWN_WORKER",
  "UNKNOWN_TASK",
]);

/** The machine's own code of a refusal; otherwise that of the error. */
export function reasonOf(error: unknown): string {
  return codeOf(error) === "REQUEST_REFUSED" ? (error as { readonly reason: string }).reason : codeOf(error);
}

/** For `catch`: returns null for a task that the root does not know, and throws any other error. */
export function nullIfUnknown(error: unknown): null {
  if (reasonOf(error) !== "UNKNOWN_TASK") throw error;
  return null;
}

/** What it was about has ended, or goes on elsewhere. */
export function isOver(error: unknown): boolean {
  return OVER.has(reasonOf(error));
}

export function unlessOver(error: unknown): void {
  if (!isOver(error)) surface(error, "a task worker failed");
}
