/** Known bugs of Raft and of its engine. The simulator has to notice each. */
import type { Edit, Mutation } from "../../../simulation/mutations/mutation.js";

type Row = Pick<Mutation, "name" | "bug"> & Edit;

const CORE: readonly Row[] = [
  {
    name: "vote-not-persisted",
    bug: "a vote in a term that is already saved is not written",
    file: "machines/raft/seat.ts",
    find: " && this.vote === this.#written.vote",
    replace: "",
  },
  {
    name: "vote-forgotten",
    bug: "a restart forgets the vote",
    file: "machines/raft/seat.ts",
    find: "this.vote = saved.hardState.vote;",
    replace: 'this.vote = "";',
  },
  {
    name: "ack-before-sync",
    bug: "entries are acknowledged before they are durable",
    file: "machines/raft/seat.ts",
    find: '"appended", "rejected"',
    replace: '"rejected"',
  },
  {
    name: "votes-twice",
    bug: "every candidate of a term gets the vote",
    file: "machines/raft/raft.ts",
    find: " && isFree",
    replace: "",
  },
  {
    name: "vote-by-length",
    bug: "the longer log wins, whatever its last term",
    file: "machines/raft/entry-log.ts",
    find: "last.term === term ? last.index > index : last.term > term",
    replace: "last.index > index",
  },
  {
    name: "old-answers-count",
    bug: "answers of earlier terms are counted",
    file: "machines/raft/raft.ts",
    find: "if (term !== this.term) return;",
    replace: "",
  },
  {
    name: "old-leader-obeyed",
    bug: "messages of a former leader are taken",
    file: "machines/raft/raft.ts",
    find: "if (term < this.term) return this",
    replace: "if (term < 0) return this",
  },
  {
    name: "pre-vote-resets-timer",
    bug: "to grant a pre-vote postpones the own election",
    file: "machines/raft/raft.ts",
    find: "// Two that ask",
    replace: "if (isGranted) this.#electionAtMs = nowMs + this.#timeoutMs(); //",
  },
  {
    name: "no-loyalty",
    bug: "those who hear a leader help to replace it",
    file: "machines/raft/raft.ts",
    find: 'return this.#role === "leader" || nowMs <',
    replace: "return false && nowMs <",
  },
  {
    name: "no-check-quorum",
    bug: "a leader that hears nobody stays",
    file: "machines/raft/raft.ts",
    find: "if (!this.#leadership.hasQuorum)",
    replace: "if (false)",
  },
  {
    name: "commits-older-term",
    bug: "an entry of an older term is committed by counting",
    file: "machines/raft/leadership.ts",
    find: "if (this.#log.termAt(index) === this.#seat.term) ",
    replace: "",
  },
  {
    name: "leader-counts-unsynced",
    bug: "a leader counts what its own disk does not have yet",
    file: "machines/raft/leadership.ts",
    find: "? this.#durable :",
    replace: "? this.#log.lastIndex :",
  },
  {
    name: "heartbeat-commits-blindly",
    bug: "a heartbeat commits what the follower may not have",
    file: "machines/raft/leadership.ts",
    find: "const commit = Math.min(peer.match, this.#log.commit);",
    replace: "const { commit } = this.#log;",
  },
  {
    name: "read-by-old-round",
    bug: "a read is confirmed by heartbeats that were sent before it",
    file: "machines/raft/leadership.ts",
    find: "id, round: this.#round + 1",
    replace: "id, round: 0",
  },
  {
    name: "read-before-first-commit",
    bug: "a new leader answers reads with the commit index that it had as a follower",
    file: "machines/raft/leadership.ts",
    find: "if (!this.#hasCommitted) return;",
    replace: "",
  },
  {
    name: "lease-survives-transfer",
    bug: "a leader reads by its lease after it has handed over",
    file: "machines/raft/leadership.ts",
    find: " && !this.#hasOffered",
    replace: "",
  },
  {
    name: "no-joint-consensus",
    bug: "voters change in one step",
    file: "machines/raft/leadership.ts",
    find: "areSame(voters, next.voters) ? [] : voters",
    replace: "[]",
  },
  {
    name: "joint-left-early",
    bug: "joint consensus ends before it is committed",
    file: "machines/raft/leadership.ts",
    find: "configuration.outgoing.length > 0 && this.#mayReconfigure",
    replace: "configuration.outgoing.length > 0",
  },
  {
    name: "configuration-applied-late",
    bug: "a configuration holds only once it is known to be committed",
    file: "machines/raft/entry-log.ts",
    find: "(this.#configurations.at(-1) as Configured).configuration",
    replace: "this.committedConfiguration",
  },
  {
    name: "configuration-outlives-entry",
    bug: "a configuration holds although its entry was overwritten",
    file: "machines/raft/entry-log.ts",
    find: "this.#configurations = this.#configurations.filter((each) => each.index < index);",
    replace: "",
  },
  {
    name: "half-is-majority",
    bug: "half of an even number of voters is enough",
    file: "machines/raft/configuration.ts",
    find: "voters.length >> 1",
    replace: "(voters.length - 1) >> 1",
  },
  {
    name: "late-append-truncates",
    bug: "a late message removes the entries that came after it",
    file: "machines/raft/entry-log.ts",
    find: " || this.has(entry)",
    replace: "",
  },
  {
    name: "no-consistency-check",
    bug: "entries are appended after one of another term",
    file: "machines/raft/following.ts",
    find: "!log.has(after)",
    replace: "after.index > log.lastIndex",
  },
  {
    name: "chunk-taken-twice",
    bug: "a repeated chunk of a snapshot is added again",
    file: "machines/raft/following.ts",
    find: "offset === entries.length",
    replace: "offset <= entries.length",
  },
];

const ENGINE: readonly Row[] = [
  {
    name: "no-wait-for-disk",
    bug: "promises leave before the write-ahead log is synced",
    file: "src/log/raft/storage/wal.ts",
    find: "if (waiting === null) callback();",
    replace: "if (true) callback();",
  },
  {
    name: "torn-tail-kept",
    bug: "writing goes on behind a torn block",
    file: "src/log/raft/storage/wal.ts",
    find: "await disk.keep(recovered.length);",
    replace: "",
  },
  {
    name: "no-checksum",
    bug: "a block with a hole is replayed",
    file: "src/log/raft/storage/wal-format.ts",
    find: " && checksum(records, offset) === header.readUInt32BE(8)",
    replace: "",
  },
  {
    name: "former-leader-ignored",
    bug: "a new leader ends presences that the one before it has just renewed",
    file: "machines/raft/roll-call.ts",
    find: "?? this.#options.formerMs",
    replace: "?? -Infinity",
  },
  {
    name: "sure-from-answer",
    bug: "a presence is counted from the answer, not from the question",
    file: "src/log/raft/roster-group.ts",
    find: "askedMs + silenceMs",
    replace: "this.#port.options.clock.now() + silenceMs",
  },
  {
    name: "read-from-memory",
    bug: "a holder's read is answered without a read index",
    file: "src/log/raft/open-raft-log.ts",
    find: "group.read(() => queue.push(confirmed))",
    replace: "(queue.push(confirmed), group.touch())",
  },
];

const RESTORES: readonly Row[] = [
  {
    name: "histories-mixed",
    bug: "members of different restores take each other's messages",
    file: "src/log/raft/links.ts",
    find: "historyOf(other)?.id !== historyOf(this.#identity)?.id",
    replace: "false",
  },
  {
    name: "both-stop",
    bug: "a member stops for any other history that is alive",
    file: "src/log/raft/links.ts",
    find: " && prevails(theirs, own)",
    replace: "",
  },
];

export const RAFT_MUTATIONS: readonly Mutation[] = [
  ...CORE.map(({ name, bug, ...edit }) => ({ name: `raft-${name}`, bug, edits: [edit], withinSeeds: 3_000 })),
  ...ENGINE.map(({ name, bug, ...edit }) => ({ name: `raft-engine-${name}`, bug, edits: [edit], withinSeeds: 150 })),
  ...RESTORES.map(({ name, bug, ...edit }) => ({ name: `raft-restores-${name}`, bug, edits: [edit], withinSeeds: 50 })),
];
