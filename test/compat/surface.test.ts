/** Programs and scripts written against a release find everything that they used. */
import { readdirSync, readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { afterAll, expect, inject, test } from "vitest";
import { breaksOf, parseListing } from "./surface.js";
import { TypeSurface } from "./type-surface.js";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const FROZEN = new URL("frozen/", import.meta.url);

const types = new TypeSurface(ROOT);
afterAll(() => types[Symbol.dispose]());

test.for(readdirSync(FROZEN))("nothing public of release %s has been removed or made required", async (release) => {
  const listing = parseListing(readFileSync(new URL(`${release}/surface.txt`, FROZEN), "utf8"));
  expect(listing.get(". type:Node")).toContain(".start");
  expect(await breaksOf(listing, types, ROOT, inject("programs"))).toEqual([]);
});

test("the check notices each kind of break", async () => {
  const listing = parseListing(
    [
      ". createForest: () (0)",
      ". createNode (0): .colour .path ?path",
      ". type:CoordinationState: =ASLEEP =FAILED",
      ". type:Logger: .debug .error .info",
      "./services type:RunningTask: .attempt .blocked .id .input .meta .progress .signal .type",
      "command doctor: --cure --tree",
      "log events: node.asleep node.failed",
    ].join("\n"),
  );
  expect(await breaksOf(listing, types, ROOT, inject("programs"))).toEqual([
    ". createForest is gone",
    ". createNode (0) has lost .colour",
    ". createNode (0) has lost ?path",
    ". type:CoordinationState has lost =ASLEEP",
    ". type:Logger now requires .warn",
    "./services type:RunningTask now requires .token",
    "command doctor has lost --cure",
    "log events has lost node.asleep",
  ]);
});
