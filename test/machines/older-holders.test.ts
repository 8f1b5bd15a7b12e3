/** A candidate beside processes of an older wire version (L15). */
import { expect, it } from "vitest";
import { Candidate } from "../../machines/log/candidate.js";
import { claim, type LogRecord } from "../../machines/log/record.js";

const SILENCE_MS = 3_000;

function standing(silenceMs = SILENCE_MS, isCaughtUp = true) {
  const candidate = new Candidate({ id: "new:1", name: "new", silenceMs, courtesyMs: 300 });
  if (isCaughtUp) candidate.caughtUp(0, 0);
  candidate.stand(true);
  function read(record: LogRecord, nowMs: number): void {
    expect(candidate.read(record, nowMs).verdict).toBe("counts");
    if (record.by.startsWith("old")) candidate.readOlder(nowMs);
  }
  return {
    candidate,
    leads: (by: string, nowMs: number) => read(claim(candidate.place, { by, wallMs: nowMs, termMin: 0 }), nowMs),
    resigns: (nowMs: number) => {
      const { holder: by, term, index: after } = candidate.place;
      read({ kind: "resign", by, term, after, heir: "" }, nowMs);
    },
    writesAt: (nowMs: number) => candidate.wake({ nowMs, wallMs: nowMs, random: 0 }),
  };
}

it("leaves a resigned log to older candidates, and claims it if none does", () => {
  const { leads, resigns, writesAt } = standing();
  leads("old:1", 0);
  resigns(1_000);
  expect(writesAt(1_000 + SILENCE_MS - 1)).toEqual([]);
  expect(writesAt(1_000 + SILENCE_MS)).toMatchObject([{ record: { kind: "lead" } }]);
});

it("waits a third as long for a log that was resigned before it began to read", () => {
  const { candidate, leads, resigns, writesAt } = standing(SILENCE_MS, false);
  leads("old:1", 0);
  resigns(0);
  candidate.caughtUp(0, 0);
  expect(writesAt(SILENCE_MS / 3 - 1)).toEqual([]);
  expect(writesAt(SILENCE_MS / 3)).toMatchObject([{ record: { kind: "lead" } }]);
});

it("asks a silent older holder only after the longest election of older candidates", () => {
  const { leads, writesAt } = standing();
  leads("old:1", 0);
  expect(writesAt(2 * SILENCE_MS - 1)).toEqual([]);
  expect(writesAt(2 * SILENCE_MS)).toMatchObject([{ record: { kind: "ask" } }]);
});

it("waits no longer once a process of its own version has held the log", () => {
  const { leads, resigns, writesAt } = standing();
  leads("old:1", 0);
  leads("new:2", 0);
  resigns(0);
  expect(writesAt(0)).toMatchObject([{ record: { kind: "lead" } }]);
});

it("does not wait where the log's backend keeps older processes out", () => {
  const { leads, resigns, writesAt } = standing(Infinity);
  leads("old:1", 0);
  resigns(0);
  expect(writesAt(0)).toMatchObject([{ record: { kind: "lead" } }]);
});
