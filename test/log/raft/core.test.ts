/** The core's limits, roles and types of entries, row by row. */
import { describe, expect, it } from "vitest";
import { getNextSnapshot } from "xstate";
import { configurationOf } from "../../../machines/raft/configuration.js";
import { type Body, founded } from "../../../machines/raft/messages.js";
import { Raft } from "../../../machines/raft/raft.js";
import { type RaftRole, type RaftRoleEvent, raftRoleMachine, raftRoleTable } from "../../../machines/raft/roles.js";
import { RAFT_PRESETS } from "../../../machines/raft/settings.js";
import { Table } from "./table.js";

/** Led by a. */
function led(...options: ConstructorParameters<typeof Table>): Table {
  const table = new Table(...options);
  table.wait(150);
  table.trace.length = 0;
  return table;
}

/** Member a, to whom the test speaks for b and c. */
function lone(random = 0): Raft {
  const saved = founded(configurationOf({ voters: ["a", "b", "c"], learners: [], version: 0 }));
  return new Raft({ id: "a", settings: RAFT_PRESETS.lan, random: () => random, bootMs: 0 }, saved, 0);
}

function fill(table: Table, count: number): void {
  for (let made = 1; made <= count; made++) {
    table.propose("a", "x");
    if (made % 100 === 0 || made === count) table.settle();
  }
}

const of = (voters: string) => ({ voters: voters.split(""), learners: [], version: 0 });

describe("limits", () => {
  it("max cluster size: 7", () => {
    const raft = led().raft("a");
    expect([raft.reconfigure(of("abcdefgh"), 150), raft.reconfigure(of("abcdefg"), 150)]).toEqual([false, true]);
  });

  it("election timeout: 150-300 ms, randomized", () => {
    expect([0, 0.5, 1].map((random) => lone(random).wakeAtMs)).toEqual([150, 225, 300]);
  });

  it("heartbeat interval: 50 ms", () => {
    const table = led();
    table.wait(150);
    expect(table.trace.filter((line) => line.includes("a → b heartbeat")).map(parseFloat)).toEqual([200, 250, 300]);
  });

  it("pre-vote timeout: 100 ms", () => {
    const raft = lone();
    expect([150, 249, 250].map((nowMs) => (raft.tick(nowMs), raft.role))).toEqual([
      "preCandidate",
      "preCandidate",
      "follower",
    ]);
  });

  it("max pending proposals: 128", () => {
    const table = led();
    expect(Array.from({ length: 200 }, () => table.propose("a", "x")).indexOf(false)).toBe(128);
    table.settle();
    expect(table.propose("a", "x")).toBe(true);
  });

  it("snapshot interval: 1000 entries", () => {
    const table = led();
    const after = (count: number): number => (fill(table, count), table.raft("b").log.snapshot.index);
    expect([998, 1, 999, 1].map(after)).toEqual([0, 1_000, 1_000, 2_000]);
  });

  it("max log entries: 10000, kept for a slow member, which then gets a snapshot", () => {
    const table = led();
    const { log } = table.raft("a");
    table.cutOff.add("c");
    const longest = Math.max(
      ...Array.from({ length: 120 }, () => (fill(table, 100), log.lastIndex - log.firstIndex + 1)),
    );
    expect(longest).toBeGreaterThan(9_000);
    expect(longest).toBeLessThanOrEqual(10_000);
    table.cutOff.clear();
    table.wait(200);
    expect(table.trace).toContainEqual(expect.stringContaining("c installs the snapshot"));
    expect(table.raft("c").log.applied).toBe(12_001);
  });

  it("no more than a window is on its way to a member that does not answer", () => {
    const table = led("abc", { batchBytes: 1, windowBytes: 99 });
    table.stuck.add("c");
    fill(table, 10);
    expect(["b", "c"].map((id) => table.raft(id).log.lastIndex)).toEqual([11, 4]);
  });
});

// No leader of ours goes back further than it must, so that simulations never come here.
it("a follower commits nothing beyond what the leader has shown to be its own", () => {
  const [raft, after] = [lone(), { index: 0, term: 0 }];
  const entries = [1, 2].map((index) => ({ index, term: 1, type: "noop" }) as const);
  raft.step({ from: "b", to: "a", term: 1, body: { type: "append", after, entries, commit: 0 } }, 0);
  raft.step(
    { from: "c", to: "a", term: 2, body: { type: "append", after, entries: entries.slice(0, 1), commit: 2 } },
    0,
  );
  expect([raft.log.commit, raft.log.lastIndex]).toEqual([1, 2]);
});

describe("entry types", () => {
  const data = Uint8Array.of(1);
  it.each<[string, string, (leader: Raft) => unknown]>([
    ["command", "a client's", (leader) => leader.propose({ type: "command", data }, 150)],
    ["configuration", "a change of members", (leader) => leader.reconfigure(of("abcd"), 150)],
    ["snapshot", "compacted state", (leader) => leader.propose({ type: "snapshot", data }, 150)],
    ["noop", "a leader's confirmation", (leader) => leader.transfer("b", 150)],
  ])("%s: %s", (type, _, act) => {
    const table = led();
    act(table.raft("a"));
    table.settle();
    expect(table.member("c").state[1]?.type).toBe(type);
  });
});

describe("roles: the core does what the machine says", () => {
  const tell = (raft: Raft, body: Body, { from = "b", term = raft.term } = {}): void =>
    raft.step({ from, to: "a", term, body }, 150);
  const timeOut = (raft: Raft): void => raft.tick(raft.wakeAtMs);
  const acknowledge = (raft: Raft): void => {
    for (const from of ["a", "b", "c"]) tell(raft, { type: "appended", index: raft.log.lastIndex }, { from });
    raft.ready(150);
  };
  const CAUSES: Record<RaftRoleEvent["type"], (raft: Raft) => unknown> = {
    "leader.silent": timeOut,
    "preVote.lost": timeOut,
    "leader.heard": (raft) => tell(raft, { type: "heartbeat", commit: 0, round: 1, rests: false }),
    "leadership.offered": (raft) => tell(raft, { type: "timeoutNow" }),
    "preVote.won": (raft) => tell(raft, { type: "preVoteReply", isGranted: true }, { term: raft.term + 1 }),
    "vote.won": (raft) =>
      ["a", "b"].map((from) => tell(raft, { type: "voteReply", isGranted: true, silentMs: 0 }, { from })),
    "term.passed": (raft) => tell(raft, { type: "heartbeatReply", round: 0 }, { term: raft.term + 1 }),
    "quorum.lost": (raft) => Array.from({ length: 7 }, () => timeOut(raft)),
    "voter.removed": (raft) => [
      acknowledge(raft),
      raft.reconfigure(of("bc"), 150),
      acknowledge(raft),
      acknowledge(raft),
    ],
  };
  const ROLES: readonly RaftRole[] = ["follower", "preCandidate", "candidate", "leader"];
  const RISE = ["leader.silent", "preVote.won", "vote.won"] as const;
  /** Besides each role's own events, those that anybody may hear late. */
  const eventsOf = (role: RaftRole) =>
    new Set([...Object.keys(raftRoleTable[role]), "preVote.won", "vote.won", "term.passed"]);
  const rows = ROLES.flatMap((role) =>
    Array.from(eventsOf(role), (type) => [role, type as RaftRoleEvent["type"]] as const),
  );

  it.each(rows)("%s on %s", (role, type) => {
    const raft = lone();
    for (const step of RISE.slice(0, ROLES.indexOf(role))) CAUSES[step](raft);
    expect(raft.role).toBe(role);
    CAUSES[type](raft);
    const state = raftRoleMachine.resolveState({ value: role, context: {} });
    expect(raft.role).toBe(getNextSnapshot(raftRoleMachine, state, { type }).value);
  });
});
