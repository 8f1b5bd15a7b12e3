/** The workers of one node, and the claims that they have: where the board's notices find them. */
import type { Assignment } from "../../../machines/tasks/requests.js";
import { Registry } from "../../calls/registry.js";
import { TaskRevokedError } from "../../errors.js";
import { onAbort } from "../../shared-listeners.js";
import type { BoardLine } from "./board-line.js";
import { Claim, type ClaimOwner } from "./claimed-task.js";
import type { FollowedTasks } from "./followed-tasks.js";
import { Isolation } from "./isolation.js";
import { type RemoteBoard, unlessOver } from "./task-board.js";

export interface CrewMember extends ClaimOwner {
  assigned(line: BoardLine, assignment: Assignment): void;
  replaced(): void;
  close(): Promise<void>;
}

/** More than one answer has assignments. */
const EARLY_REVOCATIONS_MAX = 2_048;

export class Crew {
  readonly board: RemoteBoard;
  readonly followed: FollowedTasks;
  readonly isolation: Isolation;
  /** Those that are not closed, by id. */
  readonly members = new Map<string, CrewMember>();
  readonly claims = new Registry<Claim, number>();
  /** How many its workers have reported outside of tasks. */
  blockers = 0;
  /** By token: a notice may overtake the answer that has the claim. */
  readonly #revocations = new Map<number, string>();
  readonly #overdue = new Set<number>();
  #watched: BoardLine | null = null;

  constructor(board: RemoteBoard, followed: FollowedTasks) {
    this.board = board;
    this.followed = followed;
    this.isolation = new Isolation(board.clock);
  }

  /** The node's path for the first worker, `path#2` for the next. */
  freeId(): string {
    let id = this.board.path;
    for (let place = this.members.size + 1; this.members.has(id); place += 1) id = `${this.board.path}#${place}`;
    return id;
  }

  assigned(line: BoardLine, assignment: Assignment): void {
    const member = this.members.get(assignment.worker);
    if (member !== undefined) member.assigned(line, assignment);
    else line.propose({ type: "task.release", token: assignment.token, isDeclined: false }).catch(unlessOver); // TW2
  }

  open(owner: ClaimOwner, line: BoardLine, assignment: Assignment): Claim {
    const claim = new Claim({ crew: this, owner, line, assignment });
    this.claims.add(claim.token, claim);
    const message = this.#revocations.get(claim.token);
    if (message !== undefined) this.revoked(claim.token, message);
    if (this.#overdue.size > 0 && this.#overdue.delete(claim.token)) claim.overdue();
    const { signal } = line.lease;
    if (signal.aborted) claim.abort(signal.reason);
    else if (line !== this.#watched) this.#watch(line, signal);
    return claim;
  }

  revoked(token: number, message: string): void {
    const claim = this.claims.get(token);
    if (claim !== undefined) return claim.abort(new TaskRevokedError(claim.id, message));
    const [oldest = 0] = this.#revocations.set(token, message).keys();
    if (this.#revocations.size > EARLY_REVOCATIONS_MAX) this.#revocations.delete(oldest);
  }

  overdue(token: number): void {
    const claim = this.claims.get(token);
    if (claim !== undefined) return claim.overdue();
    const [oldest = 0] = this.#overdue.add(token);
    if (this.#overdue.size > EARLY_REVOCATIONS_MAX) this.#overdue.delete(oldest);
  }

  recalled(type: string): void {
    for (const claim of Array.from(this.claims.values())) if (claim.type === type) claim.recall();
  }

  #watch(line: BoardLine, signal: AbortSignal): void {
    this.#watched = line;
    onAbort(signal, () => [...this.claims.values()].forEach((claim) => claim.abort(signal.reason)));
  }
}
