import { describe, expect, test } from "vitest";
import { type Episode, simulateConfined } from "./confined-run.js";
import { MEETINGS, playCopies } from "./copies.js";
import type { ConfinedRule } from "./rules.js";
import { Stage } from "./stage.js";

/** For each episode, a seed and the rule that it breaks first in a tree without `confine`. */
const UNCONFINED: Readonly<Record<Episode, readonly [seed: number, rule: ConfinedRule]>> = {
  sendEveryRequest: [1, "forbidden"],
  callEverybody: [1, "outside-unchanged"],
  useOthersLeases: [1, "own-lease"],
  sendUndecodableValues: [1, "siblings-served"],
  fillQuotas: [1, "quota"],
  loopTightly: [1, "siblings-served"],
  meetCopyOfParent: [6, "ancestors-stay"],
  reportNewerParent: [1, "ancestors-stay"],
  withdrawGrant: [1, "withdrawn"],
};

describe.each(Object.keys(UNCONFINED) as Episode[])("the episode %s", (episode) => {
  const [seed, rule] = UNCONFINED[episode];

  test("harms nobody in a tree with confine", async () => {
    expect((await simulateConfined(seed, { episodes: [episode] })).broken).toEqual([]);
  });

  test(`breaks the rule ${rule} without confine`, async () => {
    const { broken } = await simulateConfined(seed, { episodes: [episode], isConfining: false });
    expect(broken).toMatchObject([{ invariant: rule }]);
  });
});

test.each([
  ["a region", 1],
  ["the root", 4],
])("an autonomous child that meets a copy of %s harms nobody without confine", async (_, seed) => {
  expect((await simulateConfined(seed, { episodes: ["meetCopyOfParent"], isConfining: false })).broken).toEqual([]);
});

test.each(MEETINGS)("two copies come down to one for %s", async (meeting) => {
  const stage = new Stage(1);
  await playCopies(stage, meeting);
  expect(stage.history.broken).toEqual([]);
});

test("a faulty child replays from its seed", async () => {
  const report = await simulateConfined(2);
  expect(report.broken).toEqual([]);
  expect(await simulateConfined(2)).toEqual(report);
});
