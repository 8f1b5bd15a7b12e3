/** The rule of rooms gets pairs of made-up histories: the first keeps the promises, the second breaks one. */
import { expect, it } from "vitest";
import { History } from "../history.js";
import { at, fault, runWith, worker } from "./made-up-history.js";
import { type Release, RELEASES } from "../plan.js";
import type { AppRecord } from "../records.js";
import { rooms } from "../rules/rooms.js";

type Records = (AppRecord | AppRecord[])[];

const guest = "ada";
const sent = (atMs: number) => at(atMs, { type: "roomBroadcast", number: 1, calledMs: atMs - 1 }, "r2");
const received = (atMs: number, number: number) => at(atMs, { type: "roomReceived", guest, from: "r2", number });
const gap = (atMs: number) => at(atMs, { type: "roomGap", guest });
const left = (atMs: number) => [at(atMs, { type: "roomLeaving", guest }), at(atMs + 1, { type: "roomLeft", guest })];
const read = (atMs: number, guests: string[], process: string) =>
  at(atMs, { type: "roomRead", guests, calledMs: atMs - 1 }, process);

const OUTAGE = fault(10_000, 12_000);
const KILLED = [
  ...worker("r2", 0, RELEASES[0] as Release).filter(({ atMs }) => atMs < 11_500),
  at(11_500, { type: "gone", replica: "r2" }, "driver"),
];

const PAIRS: readonly (readonly [message: string, history: (isBroken: boolean) => Records])[] = [
  ["repeated or overtaken", (isBroken) => [received(2_000, 2), received(2_001, isBroken ? 2 : 3)]],
  ["repeated or overtaken", (isBroken) => [received(2_000, 2), received(2_001, isBroken ? 1 : 3)]],
  ["had left", (isBroken) => [left(3_000), received(isBroken ? 3_100 : 2_900, 1)]],
  ["without a gap", (isBroken) => [sent(isBroken ? 1_100 : 900)]],
  ["without a gap", (isBroken) => [sent(2_000), left(isBroken ? 6_000 : 3_000)]],
  ["without a gap", (isBroken) => [OUTAGE, sent(11_000), gap(isBroken ? 10_500 : 13_000)]],
  ["without a gap", (isBroken) => [OUTAGE, sent(11_000), gap(13_000), received(isBroken ? 12_900 : 13_100, 2)]],
  ["without a gap", (isBroken) => [OUTAGE, KILLED, sent(isBroken ? 9_900 : 11_000)]],
  ["without a gap", (isBroken) => [OUTAGE, isBroken ? [] : KILLED, sent(11_000)]],
  ["for no reason", (isBroken) => [OUTAGE, gap(isBroken ? 19_000 : 14_000)]],
  ["not listed once", (isBroken) => [read(1_100, [], isBroken ? "r1" : "r2")]],
  ["not listed once", (isBroken) => [OUTAGE, read(isBroken ? 19_000 : 14_000, [], "r2")]],
  ["still listed", (isBroken) => [left(5_000), read(isBroken ? 9_000 : 6_000, [guest], "r2")]],
];

function violationsIn(records: Records): string[] {
  const history = new History(runWith([at(1_000, { type: "roomJoined", guest }), ...records]));
  return [...rooms(history)].flatMap((finding) => (finding.verdict === "broken" ? finding.what : []));
}

it.each(PAIRS)("reports '%s' only for the history that breaks the promise (%#)", (message, history) => {
  expect(violationsIn(history(false))).toEqual([]);
  expect(violationsIn(history(true))).toEqual([expect.stringContaining(message)]);
});
