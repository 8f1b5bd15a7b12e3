/** The bookkeeping of leases: pure tables, no clock. */
import { expect, test } from "vitest";
import { HeldLease } from "../../../machines/leases/held-lease.js";
import {
  confirmTold,
  endLease,
  keepOutcome,
  leaseOf,
  leaseOfBoot,
  openLease,
  repetitionOf,
  tell,
  untold,
} from "../../../machines/leases/lease-tables.js";
import type { Change, Facts } from "../../../machines/state/log-machine.js";
import { LogTables } from "../../../machines/log/log-tables.js";

function book() {
  const tables = new LogTables();
  let token = 100;
  const facts: Facts = { nowMs: 0, token: () => ++token };
  const apply = (changes: readonly Change[]): void => {
    for (const change of changes) tables.apply(change, 1);
  };
  const open = (boot: string, attempt: number) => {
    const opened = openLease(tables, { boot, attempt, path: "shop.a", leaseMs: 10 }, facts);
    apply(opened?.changes ?? []);
    return opened;
  };
  return { tables, facts, apply, open };
}

test("a node has one lease: the same question gets the same, a later one another, an earlier one none", () => {
  const { tables, apply, open } = book();
  const first = open("b1", 1);
  expect(first).toMatchObject({ lease: "101", replaced: null });
  expect(open("b1", 1)).toEqual({ changes: [], lease: "101", leaseMs: 10, replaced: null });
  const second = open("b1", 2);
  expect(second).toMatchObject({ lease: "102", replaced: "101" });
  expect(open("b1", 1)).toBeNull();
  apply(endLease(tables, "101"));
  expect([leaseOf(tables, "101"), leaseOfBoot(tables, "b1")]).toEqual([undefined, "102"]);
  apply(endLease(tables, "102"));
  expect(leaseOfBoot(tables, "b1")).toBeUndefined();
});

test("an outcome is known until the client has it; what is older is never decided again", () => {
  const { tables, apply, open } = book();
  const lease = open("b", 1)?.lease ?? "";
  const keep = (number: number, knownBelow: number): void =>
    apply(keepOutcome(tables, { lease, number, knownBelow, outcome: `of ${number}` }));
  expect(repetitionOf(tables, lease, 1)).toBeNull();
  keep(1, 1);
  keep(2, 1);
  expect(repetitionOf(tables, lease, 1)).toEqual({ type: "known", outcome: "of 1" });
  keep(3, 3);
  expect(repetitionOf(tables, lease, 2)).toEqual({ type: "old" });
  expect(repetitionOf(tables, lease, 3)).toEqual({ type: "known", outcome: "of 3" });
  apply(endLease(tables, lease));
  expect([repetitionOf(tables, lease, 2), repetitionOf(tables, lease, 3)]).toEqual([null, null]);
});

test("notices are kept in order until they are confirmed; nobody tells those who have gone", () => {
  const { tables, facts, apply, open } = book();
  const lease = open("b", 1)?.lease ?? "";
  for (const content of ["one", "two", "three"]) apply(tell(tables, lease, { service: "s", content }, facts));
  const notices = untold(tables, lease, 0);
  expect(notices.map(({ content }) => content)).toEqual(["one", "two", "three"]);
  apply(confirmTold(tables, lease, notices[1]?.number ?? 0));
  expect(untold(tables, lease, 0)).toEqual([notices[2]]);
  apply(endLease(tables, lease));
  expect(tell(tables, lease, { service: "s", content: "late" }, facts)).toEqual([]);
  expect(untold(tables, lease, 0)).toEqual([]);
});

test("a client is sure from the sending of what was answered, less 2 %; nothing brings a lost lease back", () => {
  const lease = new HeldLease(10_000, 0);
  expect([lease.renewAtMs, lease.stateAt(6_000), lease.stateAt(7_000)]).toEqual([10_000 / 3, "held", "suspended"]);
  lease.answered(5_000, 9_000);
  lease.answered(4_000, 9_001);
  expect([lease.stateAt(11_000), lease.stateAt(14_799)]).toEqual(["held", "suspended"]);
  expect(lease.changesAtMs(14_000)).toBe(14_800);
  lease.answered(14_700, 14_800);
  expect(lease.stateAt(14_801)).toBe("lost");
});
