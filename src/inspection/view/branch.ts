/** One node that a view asks for its children, again and again: the node answers when it has something new. */
import { CommandError } from "../../base/errors.js";
import { isPath } from "../../tree/protocol/path.js";
import { isViewPage, VIEW, type ViewCursor, type ViewEntry, type ViewPage } from "../../tree/protocol/view.js";
import type { Profiles, ProfilesPort } from "./profiles.js";
import { Questions } from "./questions.js";
import { toRow } from "./rows.js";
import type { TreeRow } from "./tree-view.js";

export interface BranchPort extends ProfilesPort {
  readonly profiles: Profiles;
  readonly follows: boolean;
  /** The topmost node gave no answer. */
  failed(error: CommandError): void;
}

/** How long a question waits for news, milliseconds: so long a node goes on comparing for a viewer that has died. */
const WAIT_MS = 30_000;
/** A node sees that the wait is over at its next comparison. */
const SLACK_MS = 2_000;
/** Whatever nodes claim. */
const ROWS_MAX = 1_000_000;

export class Branch {
  readonly #view: BranchPort;
  readonly #path: string;
  /** Levels that are wanted below it. */
  readonly #depth: number;
  readonly #questions: Questions;
  readonly #done: () => void;
  /** By path; null for those that are not asked in turn. */
  readonly #children = new Map<string, Branch | null>();
  /** Children of an earlier census that the present one has not named yet. */
  #doubted = new Set<string>();
  #cursor: ViewCursor = { census: "", revision: 0 };
  #unseen = "";

  constructor(view: BranchPort, path: string, depth: number) {
    this.#view = view;
    this.#path = path;
    this.#depth = depth;
    this.#questions = new Questions(view.node);
    this.#done = view.awaited();
    this.ask(0);
  }

  ask(waitMs: number): void {
    const timeoutMs = waitMs === 0 ? this.#view.timeoutMs : Math.max(this.#view.timeoutMs, waitMs + SLACK_MS);
    const input = { ...this.#cursor, waitMs };
    this.#questions.ask({ path: this.#path, name: VIEW, input, timeoutMs, isAnswer: isViewPage }, (answer) =>
      answer instanceof CommandError ? this.#failed(answer) : this.#take(answer),
    );
  }

  /** Adds the rows below it, in order. */
  listInto(list: TreeRow[]): void {
    for (const path of [...this.#children.keys()].toSorted()) {
      list.push(this.#view.rows.byPath.get(path) as TreeRow);
      this.#children.get(path)?.listInto(list);
    }
  }

  /** Asks no more; the rows stay. */
  stop(): void {
    this.#questions.stop();
    for (const branch of this.#children.values()) branch?.stop();
  }

  #failed(error: CommandError): void {
    this.#setUnseen(error.message);
    if (this.#view.follows) this.#questions.pause(() => this.ask(0));
    if (this.#path === this.#view.rows.top) this.#view.failed(error);
    this.#done();
  }

  #take({ census, revision, entries, removed, more }: ViewPage): void {
    if (census !== this.#cursor.census) this.#doubted = new Set(this.#children.keys());
    this.#cursor = { census, revision };
    const isFull = this.#view.rows.byPath.size >= ROWS_MAX;
    this.#setUnseen(isFull ? `the view has ${ROWS_MAX} rows: look at a part of the tree` : "");
    for (const id of removed) this.#remove(`${this.#path}.${id}`);
    for (const entry of entries) this.#note(entry);
    if (more) return this.ask(0);
    for (const path of this.#doubted) this.#remove(path);
    if (this.#view.follows) this.ask(WAIT_MS);
    this.#done();
  }

  #note(entry: ViewEntry): void {
    const { rows, profiles } = this.#view;
    const { 0: id, 5: children } = entry;
    const path = id === "" ? this.#path : `${this.#path}.${id}`;
    if (path === rows.top) return rows.set(toRow(path, entry, profiles.of(path, entry), this.#unseen));
    if (id === "" || this.#depth === 0 || (rows.byPath.size >= ROWS_MAX && !this.#children.has(path))) return;
    if (!isPath(path)) return;
    const branch = this.#branchOf(path, this.#depth > 1 && children > 0);
    this.#doubted.delete(path);
    this.#children.set(path, branch);
    rows.set(toRow(path, entry, profiles.of(path, entry), branch === null ? "" : branch.#unseen));
  }

  #branchOf(path: string, isWanted: boolean): Branch | null {
    const branch = this.#children.get(path);
    if (isWanted) return branch ?? new Branch(this.#view, path, this.#depth - 1);
    if (branch) branch.#discard();
    return null;
  }

  #remove(path: string): void {
    this.#branchOf(path, false);
    this.#doubted.delete(path);
    if (!this.#children.delete(path)) return;
    this.#view.profiles.forget(path);
    this.#view.rows.delete(path);
  }

  #discard(): void {
    this.#questions.stop();
    for (const path of this.#children.keys()) this.#remove(path);
    this.#done();
  }

  #setUnseen(unseen: string): void {
    if (unseen !== this.#unseen) this.#view.rows.amend(this.#path, { unseen });
    this.#unseen = unseen;
  }
}
