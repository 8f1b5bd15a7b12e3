/** In Nuuk, the clocks go from 23:00 on Saturday, 27 March 2027, to midnight. */
import { expect, it } from "vitest";
import { timetable } from "../../src/schedules/timetable/timetable.js";

it.each([
  ["30 23 * * *", ["2027-03-27T01:30Z", "2027-03-28T01:00Z", "2027-03-29T00:30Z"]],
  ["0 23 * * SAT", ["2027-03-21T01:00Z", "2027-03-28T01:00Z", "2027-04-04T00:00Z"]],
  ["59 23 27 3 *", ["2026-03-28T01:59Z", "2027-03-28T01:00Z", "2028-03-28T00:59Z"]],
  ["0,30 0,22,23 * * *", ["2027-03-28T00:30Z", "2027-03-28T01:00Z", "2027-03-28T01:30Z"]],
  ["30 23 * * SUN", ["2027-03-22T01:30Z", "2027-03-29T00:30Z"]],
  ["30 * * * *", ["2027-03-28T00:30Z", "2027-03-28T01:30Z"]],
  ["30 23 * * *", ["2027-10-30T00:30Z", "2027-10-31T00:30Z", "2027-11-01T01:30Z"]],
])("%s fires at %j", (cron, times) => {
  const timing = { cron, timeZone: "America/Nuuk" };
  const ticks = times.map((time) => Date.parse(time));
  expect(ticks.slice(0, -1).map((ms) => timetable.next(timing, ms))).toEqual(ticks.slice(1));
  expect(ticks.map((ms) => timetable.next(timing, ms - 1))).toEqual(ticks);
  expect(ticks.slice(1).map((ms) => timetable.latest(timing, ms - 1))).toEqual(ticks.slice(0, -1));
  expect(ticks.map((ms) => timetable.latest(timing, ms))).toEqual(ticks);
});
