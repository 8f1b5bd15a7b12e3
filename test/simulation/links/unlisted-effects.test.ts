import { expect, test } from "vitest";
import { type Effect, excuseFor } from "./unlisted-effects.js";

function trail(...entries: readonly (readonly [what: string, atMs: number])[]): Pick<Effect, "trail"> {
  return { trail: entries.map(([what, atMs]) => ({ what: `task.${what}`, atMs })) };
}

const PAID: Effect = {
  startMs: 100,
  cancelMs: 200,
  endMs: 300,
  resets: 0,
  ...trail(["claimed", 100], ["cancelled", 200]),
};

test.each<[string, Partial<Effect>, string]>([
  ["a restored site", { resets: 1 }, "restored"],
  ["a handler that outlasts the wait", { endMs: 10_200 }, "outlasted"],
  ["an attempt that has lost its lease", trail(["claimed", 100], ["interrupted", 400]), "interrupted"],
  ["an attempt that a stop has left behind", trail(["claimed", 100], ["released", 250]), "interrupted"],
])("the judge excuses %s", (_, change, excuse) => {
  expect(excuseFor({ ...PAID, ...change })).toBe(excuse);
});

test.each<[string, Partial<Effect>]>([
  ["a site that has kept its data", {}],
  ["a long handler that ends within the wait", { cancelMs: 60_000, endMs: 69_999 }],
  ["a short handler that starts long after the cancellation", { startMs: 60_000, endMs: 61_000 }],
  [
    "the interruption of an earlier attempt",
    trail(["claimed", 0], ["interrupted", 100], ["claimed", 100], ["cancelled", 200]),
  ],
  ["a result that its worker has dropped", trail(["claimed", 100], ["released", 300])],
])("the judge does not excuse %s", (_, change) => {
  expect(excuseFor({ ...PAID, ...change })).toBeNull();
});
