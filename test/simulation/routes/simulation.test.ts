/** Direct routes in virtual time. `npm run simulate -- --routes --seeds 1000` runs more seeds. */
import { readFile } from "node:fs/promises";
import { expect, it } from "vitest";
import { applyEdit } from "../mutations/mutation.js";
import { ROUTE_MUTATIONS } from "./mutations.js";
import { RoutesRun } from "./routes-run.js";

it("keeps every invariant with 41 seeds, most calls go direct, and most streams begin", async () => {
  const calls = [];
  const streams = [];
  let directStreamCalls = 0;
  for (let seed = 1; seed <= 41; seed++) {
    const run = new RoutesRun(seed);
    expect((await run.run()).broken, `npm run simulate -- --routes --seed ${seed}`).toEqual([]);
    calls.push(...run.history.calls);
    streams.push(...run.streams.all);
    directStreamCalls += run.wire.directStreamCalls;
  }
  expect(calls.filter(({ wentDirect }) => wentDirect).length).toBeGreaterThan(calls.length / 2);
  expect(streams.filter(({ played }) => played.handler !== null).length).toBeGreaterThan(streams.length / 2);
  expect(directStreamCalls).toBeGreaterThan(streams.length);
});

it("replays a seed exactly", async () => {
  const [one, other] = [new RoutesRun(2), new RoutesRun(2)];
  expect(await one.run()).toEqual(await other.run());
  expect(one.history.journal).toEqual(other.history.journal);
});

it("has mutations that fit the sources", async () => {
  for (const edit of ROUTE_MUTATIONS.flatMap(({ edits }) => edits)) {
    const text = await readFile(new URL(`../../../${edit.file}`, import.meta.url), "utf8");
    expect(applyEdit(text, edit)).not.toBe(text);
  }
});
