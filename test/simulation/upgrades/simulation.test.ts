import { expect, test } from "vitest";
import { sized } from "../../support/sample.js";
import { chosenLibrary } from "./library.js";
import { drawProgram } from "./program.js";
import { playUpgrade, simulateUpgrade } from "./upgrade-run.js";

/** Any seven seeds in a row have every change of the code. */
const SEEDS = Array.from({ length: sized({ sample: 7, whole: 70 }) }, (_, place) => place + 1);

test.each(SEEDS)("the deploy of seed %i is invisible", async (seed) => {
  const { broken } = await simulateUpgrade(seed);
  expect(broken, `Replay: npm run simulate -- --upgrades --seed ${seed}`).toEqual([]);
});

test("a replica that is elected before it has heard the old root's last word assumes no loss", async () => {
  expect((await simulateUpgrade(267)).broken).toEqual([]);
});

test("a shard does not move while its actors' events seek a singleton that moves too", async () => {
  expect((await simulateUpgrade(634)).broken).toEqual([]);
});

test.each([500, 800, 1_500])("a root that starts %i ms into a stop takes no shard from a host", async (gapMs) => {
  const requests = Array.from({ length: 14 }, (_, place) => {
    const timing = { atMs: 600 * place, workMs: 3_000 };
    return { mark: `order-${place}`, kind: "order" as const, account: "a0", caller: 0, ...timing };
  });
  const { broken } = await playUpgrade(await chosenLibrary(), {
    ...drawProgram(7),
    seed: 1,
    storage: "tables",
    commitMs: 1,
    tickMs: 5_000,
    movesDesk: false,
    hasExport: false,
    webHostsActors: true,
    requests,
    deployAtMs: 3_000,
    replacements: [{ replaces: "root", successor: "during", gapMs }],
  });
  expect(broken).toEqual([]);
});

test("a deploy replays from its seed", async () => {
  expect(await simulateUpgrade(7)).toEqual(await simulateUpgrade(7));
});
