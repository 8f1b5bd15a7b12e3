/** The pure core with a disk in memory, driven by hand: what scenarios, tests and the simulator have in common. */
import { configurationOf } from "../../../../machines/raft/configuration.js";
import {
  type Entry,
  founded,
  type Message,
  type Ready,
  type Saved,
  type Write,
} from "../../../../machines/raft/messages.js";
import { Raft } from "../../../../machines/raft/raft.js";
import type { RaftOptions } from "../../../../machines/raft/seat.js";

/** The state of a member is the last so many entries that it has applied. */
export const STATE_ENTRIES = 6;

export class CoreMember {
  readonly id: string;
  raft!: Raft;
  disk: Saved;
  state: readonly Entry[] = [];
  isUp = true;
  readonly unsynced: Pick<Ready, "write" | "promises">[] = [];
  readonly #options: Omit<RaftOptions, "bootMs">;

  constructor(options: Omit<RaftOptions, "bootMs">, voters: readonly string[]) {
    this.id = options.id;
    this.#options = options;
    this.disk = founded(configurationOf({ voters, learners: [], version: 0 }));
    this.start(0);
  }

  start(nowMs: number): void {
    this.raft = new Raft({ ...this.#options, bootMs: nowMs }, this.disk, nowMs);
    this.state = this.disk.snapshot.entries;
    this.isUp = true;
  }

  crash(): void {
    this.unsynced.length = 0;
    this.isUp = false;
  }

  /** Begins to write, and applies. */
  ready(nowMs: number): Ready {
    const ready = this.raft.ready(nowMs);
    if (ready.write !== null || ready.promises.length > 0) this.unsynced.push(ready);
    this.state = ready.write?.snapshot?.entries ?? this.state;
    if (ready.committed.length > 0) this.state = [...this.state, ...ready.committed].slice(-STATE_ENTRIES);
    return ready;
  }

  compactIfDue(): void {
    if (!this.raft.isSnapshotDue) return;
    this.raft.compact(this.state);
    this.unsynced.push({ write: this.raft.saved, promises: [] });
  }

  /** Makes the oldest writes durable, and returns what may be sent now. */
  sync(count = Infinity): readonly Message[] {
    const synced = this.unsynced.splice(0, count);
    for (const { write } of synced) if (write !== null) this.disk = written(this.disk, write);
    return synced.flatMap(({ promises }) => promises);
  }
}

function written(disk: Saved, { hardState, snapshot, entries }: Write): Saved {
  if (snapshot !== null) return { hardState, snapshot, entries };
  const kept = disk.entries.filter(({ index }) => index < (entries[0]?.index ?? Infinity));
  return { hardState, snapshot: disk.snapshot, entries: [...kept, ...entries] };
}
