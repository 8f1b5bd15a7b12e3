/** One of the two queues that a link joins, as the link's node there reaches it. */
import { weigh } from "../../../machines/tasks/board.js";
import type { LinkNotice, ListedOriginal } from "../../../machines/tasks/links/requests.js";
import { keyOf } from "../../../machines/tasks/links/tables.js";
import type { Assignment, OfLink, RequestOf, TaskAnswer } from "../../../machines/tasks/requests.js";
import { unlessAborted } from "../../base/async/abort.js";
import { codeOf } from "../../base/mishaps.js";
import { firstOf } from "../../base/shared-listeners.js";
import type { AnswerTo, BoardLine } from "../client/board-line.js";
import type { RemoteBoard } from "../client/task-board.js";
import type { FollowedTasks } from "../creator/followed-tasks.js";
import type { Crew } from "../worker/task-crew.js";
import type { LinePace } from "./line-pace.js";

/** The parts of a node's task client that a link uses. */
export interface QueueClient {
  readonly board: RemoteBoard;
  readonly followed: FollowedTasks;
  readonly crew: Crew;
  readonly linkListeners: Set<(notice: LinkNotice) => void>;
}

/** A link's claim of an original. */
export interface LinkClaim {
  readonly line: BoardLine;
  readonly assignment: Assignment;
}

export class LinkEnd {
  readonly client: QueueClient;
  /** Called when the read of one input has outlasted a second lease. An outage explains only the first. */
  onSlowRead: () => void = () => {};
  /** Given only in the site's own queue. */
  readonly #name: { readonly link?: string };
  /** Given only in head office's queue. */
  readonly #pace: LinePace | undefined;
  #latestRepeatedRead: Promise<unknown> = Promise.resolve();

  constructor(client: QueueClient, ownLink: string | null, pace?: LinePace) {
    this.client = client;
    this.#pace = pace;
    this.#name = ownLink === null ? {} : { link: ownLink };
  }

  get path(): string {
    return this.client.board.path;
  }

  /** Repeats the request under each new lease until it is answered. @throws RequestRefusedError, NodeEndedError */
  send<Type extends TaskAnswer["type"]>(request: OfLink, signal: AbortSignal): Promise<AnswerTo<Type>> {
    const named = { ...request, ...this.#name };
    const hasValue = request.type === "copy.create" || request.type === "link.settle";
    const pace = this.#pace;
    if (!hasValue || pace === undefined) return this.client.board.insist<Type>(named, signal);
    const proposeInTurn = (line: BoardLine): Promise<AnswerTo<Type>> =>
      pace.windowOf(line.lease).run(weigh(named), () => line.propose<Type>(named, signal), signal);
    return this.client.board.withLine(proposeInTurn, signal);
  }

  /**
   * Reads an input that was too large for its assignment. After a lost lease, such reads wait for the next one and go one
   * at a time. Otherwise their repetitions could fill a slow line, so that no lease would open again.
   */
  async readInput({ line, assignment }: LinkClaim, signal: AbortSignal): Promise<unknown> {
    let leases = 0;
    const read = (under: BoardLine): Promise<unknown> => {
      leases += 1;
      if (leases > 2) this.onSlowRead();
      return this.#readWhileLeased(under, assignment.id, signal);
    };
    try {
      return await read(line);
    } catch (error) {
      if (codeOf(error) !== "LEASE_LOST") throw error;
    }
    const reading = this.#latestRepeatedRead.then(() => this.client.board.withLine(read, signal));
    this.#latestRepeatedRead = reading.catch(() => {});
    return await unlessAborted(reading, signal);
  }

  async #readWhileLeased(line: BoardLine, id: string, outer: AbortSignal): Promise<unknown> {
    const { signal, forget } = firstOf(outer, line.lease.signal);
    const { board } = this.client;
    try {
      return (await board.ask<"task.value">({ type: "task.read", id, what: "input" }, signal)).value;
    } finally {
      forget();
    }
  }

  /** Reads all pages, under one lease. */
  async list(
    line: BoardLine,
    request: Omit<RequestOf<"link.open">, "after"> | Omit<RequestOf<"copy.list">, "after">,
  ): Promise<readonly ListedOriginal[]> {
    const originals: ListedOriginal[] = [];
    for (;;) {
      const last = originals.at(-1);
      const cursor = last && { after: keyOf(last) };
      const page = await line.propose<"link.listed">({ ...request, ...this.#name, ...cursor });
      originals.push(...page.originals);
      if (!page.hasMore) return originals;
    }
  }
}
