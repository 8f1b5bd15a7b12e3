import { expect, it } from "vitest";
import * as rules from "../../../machines/events/line.js";
import { delaysStop, whyFull } from "../../../machines/events/waiting.js";

const MIB = 1_024 * 1_024;
const ABSENT = { kind: "absent", why: "away", isOfStop: false } as const;

it("takes each number once", () => {
  const line = rules.createLine();
  const verdicts = [1, 1, 3, 2, 4].map((number) => rules.judgeArrival(line, { number, path: "a" }, 10));
  expect(verdicts).toEqual(["take", "known", "take", "known", "take"]);
});

it("asks for an acknowledgement at each quarter of the window, and is free again after it", () => {
  const line = rules.createLine();
  const asked = [];
  while (!rules.isWindowFull(line)) if (rules.noteSent(line, 100, 0)) asked.push(line.unconfirmedPosts);
  expect(asked).toEqual([256, 512, 768, 1_024]);
  rules.noteSettled(line, 100);
  expect(rules.isWindowFull(line)).toBe(false);
});

it("tells a pause when more events wait or their reason changes, and its end after the last", () => {
  const line = rules.createLine();
  const size = { count: 2, bytes: 100 };
  rules.keep(line, "a", size);
  expect([rules.pauseToTell(line, "a", ABSENT)?.count, rules.pauseToTell(line, "a", ABSENT)]).toEqual([2, null]);
  rules.keep(line, "a", size);
  expect(rules.pauseToTell(line, "a", ABSENT)?.count).toBe(4);
  expect(rules.pauseToTell(line, "a", { kind: "busy", why: "slow", isOfStop: false })?.kind).toBe("busy");
  expect([rules.release(line, "a", size), rules.release(line, "a", size), line.keptBytes]).toEqual([false, true, 0]);
});

it("lets a peer finish its window after a pause, but not go on for ever", () => {
  const line = rules.createLine();
  rules.keep(line, "a", { count: 1, bytes: 100 });
  rules.pauseToTell(line, "a", ABSENT);
  let number = 1;
  while (rules.judgeArrival(line, { number, path: "a" }, MIB) === "take") number++;
  expect(number).toBe(17);
  expect(rules.judgeArrival(line, { number, path: "b" }, MIB)).toBe("take");
});

it("keeps at most 64 MiB for a confined peer, whatever the targets", () => {
  const line = { ...rules.createLine(), isPeerConfined: true };
  let count = 0;
  while (rules.keep(line, `t${count}`, { count: 1, bytes: MIB })) count++;
  expect(count).toBe(64);
  expect(rules.keep({ ...line, isPeerConfined: false }, "next", { count: 1, bytes: MIB })).toBe(true);
});

it("suspects further losses only at a relay that could still hold an event", () => {
  const line = rules.createLine();
  rules.noteSent(line, 100, 30_000);
  expect(rules.mayHaveHeldMore(line, 1_000)).toBe(false);
  line.isPeerRelay = true;
  expect([rules.mayHaveHeldMore(line, 1_000), rules.mayHaveHeldMore(line, 30_000)]).toEqual([true, false]);
});

it.for([
  [{ count: 131_071 }, false],
  [{ count: 131_072 }, true],
  [{ count: 131_072, isCounted: false }, false],
  [{ count: 10_000, hindrance: { kind: "silent" } }, false],
  [{ count: 10_000, hindrance: ABSENT }, false],
  [{ bytes: 64 * MIB }, true],
  [{ threadBytes: 200 * MIB }, false],
  [{ threadBytes: 200 * MIB, hindrance: ABSENT }, true],
  [{ threadBytes: 256 * MIB }, true],
] as const)("a lane with %j is full: %s", ([facts, isFull]) => {
  const backlog = { count: 0, bytes: 0, threadBytes: 0, isCounted: true, hindrance: null, ...facts };
  expect(whyFull(backlog) !== null).toBe(isFull);
});

it("lets a stop wait for a slow target, briefly for a silent one, and not for an absent one", () => {
  const waits = [
    delaysStop("busy", 9_000),
    delaysStop("silent", 999),
    delaysStop("silent", 1_000),
    delaysStop("absent", 0),
  ];
  expect(waits).toEqual([true, true, false, false]);
});
