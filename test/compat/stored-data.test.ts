/** Data that a release stored opens whole, and its unfinished work can be finished. A rollback can read today's data, too. */
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { Release } from "./entry-points.js";
import { loadRelease } from "./releases.js";
import { dataFolder, originOf, STORED_FORMATS } from "./stored-formats.js";

const FROZEN = fileURLToPath(new URL("frozen", import.meta.url));

let current: Release;
let previous: Release;
beforeAll(async () => {
  [current, previous] = await Promise.all([loadRelease("current"), loadRelease("previous")]);
});

/** Finished tasks expire and delayed ones come due, so frozen data is read on the day when it was written. */
function setWallClock(ms: number): void {
  const { now } = Date;
  const offsetMs = ms - now();
  Date.now = () => now() + offsetMs;
  onTestFinished(() => void (Date.now = now));
}

describe.for(Object.entries(STORED_FORMATS))("%s", ([name, format]) => {
  const releases = readdirSync(FROZEN).filter((each) => readdirSync(join(FROZEN, each)).includes(`${name}.tar.gz`));

  test.for(releases)("opens whole as release %s stored it", async (release) => {
    await using data = await dataFolder();
    await promisify(execFile)("tar", ["-xzf", join(FROZEN, release, `${name}.tar.gz`), "-C", data.path]);
    const origin = await originOf(data.path);
    setWallClock(origin.atMs);
    await expect(format.check(current, data.path, origin.folder)).resolves.toBeUndefined();
  });

  test("opens whole in the previous release, if no new feature was used", async () => {
    await using data = await dataFolder();
    await format.write(current, data.path);
    await expect(format.check(previous, data.path, data.path)).resolves.toBeUndefined();
  });
});
