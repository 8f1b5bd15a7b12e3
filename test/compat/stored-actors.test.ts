/** Durable actors that were stored in any earlier format go on: their timers, invocations, children, keys and messages. */
import { execFile } from "node:child_process";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { describe, expect, onTestFinished, test } from "vitest";
import { ACTOR_FORMATS, TIMER_MS } from "./stored-actors.js";
import { dataFolder, originOf } from "./stored-formats.js";

const FROZEN = fileURLToPath(new URL("frozen-actors", import.meta.url));

describe.for(Object.entries(ACTOR_FORMATS))("actors in %s", ([engine, format]) => {
  test.for(readdirSync(FROZEN))("continue from the frozen %s", async (name) => {
    await using data = await dataFolder();
    await promisify(execFile)("tar", ["-xzf", join(FROZEN, name, `${engine}.tar.gz`), "-C", data.path]);
    const { now } = Date;
    const offsetMs = (await originOf(data.path)).atMs + TIMER_MS - now();
    Date.now = () => now() + offsetMs;
    onTestFinished(() => void (Date.now = now));
    await expect(format.check(data.path)).resolves.toBeUndefined();
  });
});
