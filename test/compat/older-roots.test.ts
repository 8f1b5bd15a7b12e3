/** A process rejects a root that is older than 0.5.0, and a root still serves older clients. */
import { readFileSync } from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { RELEASE } from "../../src/base/release.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/postgres.js";
import type { Release } from "./entry-points.js";
import { WAIT } from "./expectations.js";
import { loadRelease, PREVIOUS } from "./releases.js";

const OLDER = ["ca6f2a5a", "14d962d3", "ffb50437", "9c5d8c58", "13405a03", "fb408a5"];
const TOO_OLD = {
  reason: "ROOT_TOO_OLD",
  message: expect.stringContaining(`root shop runs fractal-tree 0.4.0 or earlier, which this process (${RELEASE})`),
};

const current = await loadRelease("current");

async function childUnder(ofRoot: Release, ofChild: Release) {
  const options = { transport: current.memoryTransport(), commandTimeoutMs: PATIENCE_MS };
  const root = ofRoot.createNode({ path: "shop", ...options, ...ofRoot.hosting(ofRoot.memoryLog()) });
  const child = ofChild.createNode({ path: "shop.a", ...options });
  onTestFinished(() => child.stop().then(() => root.stop()));
  await root.start();
  await child.start();
  await child.until("SYNCHRONIZED", WAIT);
  return child;
}

test("the release in errors is the version of the package", () => {
  const manifest: unknown = JSON.parse(readFileSync(new URL("../../package.json", import.meta.url), "utf8"));
  expect(manifest).toMatchObject({ version: RELEASE });
});

test.for(OLDER)("under a root of %s, the services reject with an error that names both releases", async (name) => {
  const node = await childUnder(await loadRelease(name), current);
  await expect(current.tasks(node).work({ mail: () => {} })).rejects.toMatchObject(TOO_OLD);
  await expect(current.tasks(node).create({ type: "mail" })).rejects.toMatchObject(TOO_OLD);
  await expect(current.locks(node).acquire("stock")).rejects.toMatchObject(TOO_OLD);
  await expect(current.workstreams(node).open("docs")).rejects.toMatchObject(TOO_OLD);
});

test.for([PREVIOUS, "b4eaf577", "e6e273f1", "cc7d8752", "e67a37e7", "60b15800", "d39edd44", ...OLDER])(
  "a client of %s creates and runs a task under this root",
  async (name) => {
    const older = await loadRelease(name);
    const queue = older.tasks(await childUnder(current, older));
    await queue.work({ echo: ({ input }) => input });
    const { result } = await queue.create({ type: "echo", input: "hello" });
    expect(await result).toBe("hello");
  },
);

test("startApp rejects under a root of 0.4.0, and takes over its work once that root has stopped", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const problems: string[] = [];
  const note = (_: object, message: string): void => void problems.push(message);
  const logger = { debug() {}, info() {}, warn: note, error: note };
  const options = { name: "shop", storage: postgres.connectionString, failoverMs: PATIENCE_MS };
  const start = () => current.startApp({ ...options, logger, tasks: { mail: () => "sent" } });

  await using old = await (await loadRelease("ca6f2a5a")).startApp(options);
  await expect(start()).rejects.toMatchObject(TOO_OLD);
  expect(problems).toEqual([]);
  const { id } = await old.tasks.create({ type: "mail" });
  await old.stop();
  await using app = await start();
  expect(await app.tasks.result(id)).toBe("sent");
});
