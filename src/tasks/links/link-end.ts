/** One of the two queues that a link joins, as the link's node there reaches it. */
import type { LinkNotice, Original } from "../../../machines/tasks/links/requests.js";
import { keyOf } from "../../../machines/tasks/links/tables.js";
import type { Assignment, OfLink, RequestOf, TaskAnswer } from "../../../machines/tasks/requests.js";
import type { AnswerTo, BoardLine } from "../client/board-line.js";
import type { RemoteBoard } from "../client/task-board.js";
import type { FollowedTasks } from "../creator/followed-tasks.js";
import type { Crew } from "../worker/task-crew.js";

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
  /** Given only in the site's own queue. */
  readonly #name: { readonly link?: string };

  constructor(client: QueueClient, ownLink: string | null) {
    this.client = client;
    this.#name = ownLink === null ? {} : { link: ownLink };
  }

  get path(): string {
    return this.client.board.path;
  }

  /** Repeats the request under each new lease until it is answered. @throws RequestRefusedError, NodeEndedError */
  send<Type extends TaskAnswer["type"]>(request: OfLink, signal: AbortSignal): Promise<AnswerTo<Type>> {
    return this.client.board.insist<Type>({ ...request, ...this.#name }, signal);
  }

  /** Reads all pages, under one lease. */
  async list(
    line: BoardLine,
    request: Omit<RequestOf<"link.open">, "after"> | Omit<RequestOf<"copy.list">, "after">,
  ): Promise<readonly Original[]> {
    const originals: Original[] = [];
    for (;;) {
      const last = originals.at(-1);
      const cursor = last && { after: keyOf(last) };
      const page = await line.propose<"link.listed">({ ...request, ...this.#name, ...cursor });
      originals.push(...page.originals);
      if (!page.hasMore) return originals;
    }
  }
}
