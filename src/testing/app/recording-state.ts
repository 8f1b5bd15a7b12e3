/** The workflows' state of a `testApp`: the root's store, which also accepts SQL writes and records them. */
import { propertyOf } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import type { Commit, CommitOutcome, UserWrite } from "../../workflows/state/state-manager.js";
import { StoreState } from "../../workflows/state/store-state.js";

/** What the commits of runs have shown. */
export class RunRecords {
  readonly writes: UserWrite[] = [];
  /** What each running run waits for, such as `executor:ship`, by its id. */
  readonly running = new Map<string, readonly string[]>();
}

export class RecordingState extends StoreState {
  readonly #records: RunRecords;

  constructor(node: Endpoint, records: RunRecords) {
    super(node);
    this.#records = records;
  }

  override checkWrite(write: UserWrite): void {
    if (!isSql(write)) super.checkWrite(write);
  }

  override async commit(commit: Commit): Promise<CommitOutcome> {
    const outcome = await super.commit({ ...commit, writes: commit.writes.filter((write) => !isSql(write)) });
    if (outcome.type !== "committed") return outcome;
    const { id, status, waitsFor } = commit.summary;
    this.#records.writes.push(...commit.writes.filter(isSql));
    if (status === "running") this.#records.running.set(id, waitsFor);
    else this.#records.running.delete(id);
    return outcome;
  }
}

function isSql(write: UserWrite): boolean {
  return typeof write === "function" || typeof propertyOf(write, "text") === "string";
}
