/** The rules by which processes share a log, each for itself; test/log/simulation has them all at once. */
import { describe, expect, it } from "vitest";
import { Candidate } from "../../machines/log/candidate.js";
import { Holding } from "../../machines/log/holding.js";
import { LeaseBook, leaseSureUntilMs } from "../../machines/log/lease-book.js";
import { LogTables } from "../../machines/log/log-tables.js";
import { BEGINNING, claim, follow, type LogRecord, type Place, weigh } from "../../machines/log/record.js";

const lead = claim(BEGINNING, { by: "a", wallMs: 5_000, termMin: 0 });
const PLACE: Place = follow(BEGINNING, lead);
const write = { kind: "write", by: "a", term: 5_000, after: 1, token: 5_000_001, wallMs: 5_000 } as const;

describe("a record", () => {
  it.each<[what: string, record: LogRecord, verdict: string]>([
    ["the holder's next", write, "counts"],
    ["one that came twice", { ...write, after: 0 }, "void"],
    ["one after a lost one", { ...write, after: 2 }, "void"],
    ["another writer's", { ...write, by: "b" }, "void"],
    ["one of an earlier term", { ...write, term: 4_999 }, "void"],
    ["one of a term that was never read", { ...write, term: 5_001 }, "odd"],
    ["a question", { kind: "ask", by: "b" }, "void"],
    ["a claim after all that counts", claim(PLACE, { by: "b", wallMs: 6_000, termMin: 0 }), "counts"],
    ["a claim whose writer had not read everything", { ...lead, by: "b", term: 6_000 }, "void"],
    ["a claim whose writer had read more", { ...lead, by: "b", term: 9_000, over: 5_000, after: 7 }, "odd"],
  ])("%s", (_, record, verdict) => {
    expect(weigh(PLACE, record)).toBe(verdict);
  });

  it("has terms and tokens grow, also when the claimant's clock is behind, and above what has outranked it", () => {
    const late = claim(PLACE, { by: "b", wallMs: 1_000, termMin: 0 });
    expect(late).toMatchObject({ term: 5_001, token: lead.token + 1, wallMs: 5_000 });
    expect(claim(PLACE, { by: "b", wallMs: 6_000, termMin: 7_000 }).term).toBe(7_000);
  });
});

describe("a holder", () => {
  const newHolding = () => new Holding<string>({ by: "a", term: 1, index: 1, claimedMs: 0, silenceMs: 3_000 });
  const facts = { token: 1, wallMs: 1 };

  it("is sure from when it first sent what came back, not from when it sent it again", () => {
    const holding = newHolding();
    expect(holding.sureUntilMs).toBe(2_940);
    holding.write("x", facts, 500);
    expect(holding.upkeep(1_499)).toBeNull();
    expect(holding.upkeep(1_500)).toMatchObject([{ content: "x", record: { after: 1 } }]);
    holding.returned();
    expect(holding.sureUntilMs).toBe(3_440);
  });

  it("writes when it has been silent, and when it is asked", () => {
    const holding = newHolding();
    expect(holding.upkeep(999)).toBeNull();
    holding.asked();
    expect(holding.upkeep(999)).toBe("beat");
    holding.write("", facts, 999);
    expect(holding.upkeep(1_000)).toBeNull();
  });
});

describe("a candidate", () => {
  const options = { id: "b:1", name: "b", silenceMs: 3_000, courtesyMs: 300 };
  const at = (nowMs: number) => ({ nowMs, wallMs: 10_000 + nowMs, random: 0.5 });

  function replacingSuspect(itsSilenceMs: number): Candidate<null> {
    const candidate = new Candidate<null>(options);
    candidate.stand(true);
    candidate.read(lead, 0);
    candidate.caughtUp(0, 0);
    candidate.suspect(itsSilenceMs);
    for (const action of candidate.wake(at(500))) if (action.type === "write") candidate.read(action.record, 500);
    candidate.suspect(null);
    return candidate;
  }

  it.each([3_000, 9_000])("replaces a suspect at once, and is sure after the suspect's silence of %i ms", (itsMs) => {
    const candidate = replacingSuspect(itsMs);
    expect([candidate.isConfirmed(500), candidate.takeover.silentMs]).toEqual([true, 500]);
    candidate.read(candidate.holding?.write(null, candidate.place, itsMs) as LogRecord, itsMs);
    expect([candidate.isSure(itsMs), candidate.isSure(itsMs + 500)]).toEqual([false, true]);
  });

  it("passes that wait on to its heir", () => {
    const first = replacingSuspect(3_000);
    const heir = new Candidate<null>({ ...options, id: "c:1", name: "c" });
    heir.stand(true);
    heir.beginWith({ ...write, by: options.id, term: first.place.term, after: first.place.index });
    heir.caughtUp(600, 0);
    heir.read(first.resign(null, "c", 600) as LogRecord, 600);
    for (const action of heir.wake(at(600))) if (action.type === "write") heir.read(action.record, 600);
    expect([heir.isConfirmed(2_900), heir.isSure(2_900)]).toEqual([true, false]);
  });

  it.each([
    [0, 0],
    [0, 0.999],
    [900, 0],
    [900, 0.999],
  ])("claims 1.5 to 2 silences after a record that it has read %i ms late, at a draw of %f", (readMs, random) => {
    const candidate = new Candidate<null>(options);
    candidate.stand(true);
    candidate.read(lead, readMs, 900);
    candidate.caughtUp(readMs, 0);
    const askedMs = candidate.wakeAtMs(readMs);
    candidate.wake(at(askedMs));
    candidate.read({ kind: "ask", by: "b:1" }, askedMs);
    candidate.wake({ ...at(askedMs), random });
    expect(candidate.wakeAtMs(askedMs)).toBeGreaterThanOrEqual(4_500);
    expect(candidate.wakeAtMs(askedMs)).toBeLessThanOrEqual(6_000);
  });

  it("asks after a silence, waits, and claims the log; who stood still waits anew", () => {
    const candidate = new Candidate<null>(options);
    candidate.stand(true);
    candidate.read(lead, 0);
    candidate.caughtUp(0, 0);
    expect(candidate.wake(at(2_999))).toEqual([]);
    expect(candidate.wake(at(5_000))).toEqual([]);
    expect(candidate.wake(at(8_000))).toEqual([{ type: "write", record: { kind: "ask", by: "b:1" } }]);
    candidate.read({ kind: "ask", by: "b:1" }, 8_010);
    expect(candidate.state).toBe("waiting");
    candidate.wake(at(8_010));
    expect(candidate.wakeAtMs(8_010)).toBe(8_010 + 2_250);
    const [action] = candidate.wake(at(10_260));
    expect(action).toMatchObject({ type: "write", record: { kind: "lead", over: 5_000, after: 1 } });
  });

  it("claims again instead of leading by a claim that arrived late, because the log may have lost higher terms", () => {
    const candidate = new Candidate<null>(options);
    candidate.stand(true);
    candidate.caughtUp(0, 0);
    const stale = claim(BEGINNING, { by: "b:1", wallMs: 10_000, termMin: 0 });
    expect(candidate.wake(at(0))).toEqual([{ type: "write", record: stale }]);
    candidate.read(stale, 15_000);
    expect(candidate.holding).toBeNull();
    expect(candidate.wake(at(15_000))).toMatchObject([{ record: { kind: "lead", over: 10_000, term: 25_000 } }]);
  });

  it("leaves a resigned log to its heir for a while", () => {
    const candidate = new Candidate<null>(options);
    candidate.stand(true);
    candidate.read(lead, 0);
    candidate.caughtUp(0, 0);
    candidate.read({ kind: "resign", by: "a", term: 5_000, after: 1, heir: "c" }, 100);
    expect(candidate.wakeAtMs(100)).toBe(400);
  });
});

describe("leases", () => {
  it("end after their length without a word, for good, and never while their client is sure", () => {
    const book = new LeaseBook(0);
    book.open("l", 2_500, 0);
    expect(leaseSureUntilMs(0, 2_500)).toBeLessThan(2_500);
    expect([1_000, 2_000].flatMap((nowMs) => book.look(nowMs))).toEqual([]);
    expect(book.look(3_000)).toEqual(["l"]);
    expect(book.look(4_000)).toEqual([]);
    expect(book.hear("l", 4_000)).toBe(false);
  });

  it("count anew after a stall of the host", () => {
    const book = new LeaseBook(0);
    book.open("l", 2_500, 0);
    expect(book.look(9_000)).toEqual([]);
    expect(book.hear("l", 9_100)).toBe(true);
    expect(book.wakeAtMs).toBe(10_000);
    book.forget("l");
    expect(book.wakeAtMs).toBe(Infinity);
  });
});

describe("tables", () => {
  it("give a snapshot what was there before it, as it is, and nothing that came later", () => {
    const tables = new LogTables();
    for (const key of ["a", "b", "c"]) tables.apply({ table: "t", key, value: 1 }, 1);
    const snapshot = tables.before(2)[Symbol.iterator]();
    expect(snapshot.next().value).toMatchObject({ key: "a" });
    tables.apply({ table: "t", key: "b" }, 2);
    tables.apply({ table: "t", key: "b", value: 2 }, 3);
    tables.apply({ table: "t", key: "c", value: 3 }, 3);
    expect(snapshot.next().value).toEqual({ table: "t", key: "c", value: 3 });
    expect(snapshot.next().done).toBe(true);
    expect([...tables.entries("t")]).toEqual([
      ["a", 1],
      ["c", 3],
      ["b", 2],
    ]);
  });
});
