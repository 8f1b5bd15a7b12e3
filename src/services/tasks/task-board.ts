/** How the parts of `tasks` reach the board, from one lease to the next. */
import type { Assignment, RequestOf, TaskAnswer, TaskNotice, TaskRequest } from "../../../machines/tasks/requests.js";
import { codeOf, surface } from "../../mishaps.js";
import { type Instruments, instrumentsOf } from "../../node/options/instruments.js";
import type { Clock } from "../../time/clock.js";
import { answerOf } from "../client/answers.js";
import type { ServiceClient } from "../client/client.js";
import { type AnswerTo, BoardLine, TASKS } from "./board-line.js";
import { unpackValue } from "./task-values.js";

type Listener = (line: BoardLine, notice: TaskNotice) => void;

const ANSWER_AGAIN_MS = 2_000;

export class RemoteBoard {
  readonly clock: Clock;
  /** Of this node. */
  readonly path: string;
  readonly instruments: Instruments | undefined;
  readonly #client: ServiceClient;
  readonly #listener: Listener;
  #line: BoardLine | null = null;

  constructor(client: ServiceClient, listener: Listener) {
    this.#client = client;
    this.#listener = listener;
    this.clock = client.node.clock;
    this.path = client.node.path;
    this.instruments = instrumentsOf(client.node);
    // The board tells only leases that it has heard of, and a client hears only for its latest.
    client.listen(TASKS, (notice) => listener(this.#line as BoardLine, notice as TaskNotice));
  }

  assigned(line: BoardLine, assignment: Assignment): void {
    this.#listener(line, { type: "task.assigned", assignment });
  }

  /** For what may be done twice: it is, if the lease is lost meanwhile. @throws NodeEndedError, NotHostedError */
  async withLine<Result>(act: (line: BoardLine) => Promise<Result>): Promise<Result> {
    for (;;) {
      try {
        return await act(await this.line());
      } catch (error) {
        if (codeOf(error) !== "LEASE_LOST") throw error;
      }
    }
  }

  async line(): Promise<BoardLine> {
    const lease = await this.#client.lease();
    if (this.#line?.lease !== lease) this.#line = new BoardLine(this, lease);
    return this.#line;
  }

  /** Proposes what may be decided twice. @throws RequestRefusedError, … */
  insist<Type extends TaskAnswer["type"]>(request: TaskRequest): Promise<AnswerTo<Type>> {
    return this.withLine((line) => line.propose<Type>(request));
  }

  /** The board asks only once: the answer is repeated for as long as the lease lasts. */
  answer(line: BoardLine, request: TaskRequest): void {
    line.propose(request).catch((error: unknown) => {
      if (isOver(error)) return;
      surface(error, `the board did not get the answer to ${request.type}, which is repeated`);
      this.clock.setTimeout(() => this.answer(line, request), ANSWER_AGAIN_MS);
    });
  }

  /** Asks what changes nothing. @throws RequestRefusedError, … */
  async ask<Type extends TaskAnswer["type"]>(request: TaskRequest): Promise<AnswerTo<Type>> {
    return answerOf(await this.#client.ask({ service: TASKS, request })) as AnswerTo<Type>;
  }

  /** What was too large for a notice. */
  async read(id: string, what: RequestOf<"task.read">["what"]): Promise<unknown> {
    return unpackValue((await this.ask<"task.value">({ type: "task.read", id, what })).value);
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
function reasonOf(error: unknown): string {
  return codeOf(error) === "REQUEST_REFUSED" ? (error as { readonly reason: string }).reason : codeOf(error);
}

/** What it was about has ended, or goes on elsewhere. */
export function isOver(error: unknown): boolean {
  return OVER.has(reasonOf(error));
}

export function unlessOver(error: unknown): void {
  if (!isOver(error)) surface(error, "a worker of the board failed");
}
