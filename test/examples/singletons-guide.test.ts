/** The feed consumer of the guide to singletons keeps its promise while a replica is frozen beyond its lease. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { Client } from "pg";
import { expect, inject, it, onTestFinished } from "vitest";
import { startApp } from "../../src/app.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const EXAMPLE = join(import.meta.dirname, "../../examples/feed-consumer");
const migration = readFileSync(join(EXAMPLE, "cursors.sql"), "utf8");
const program = readFileSync(join(EXAMPLE, "main.ts"), "utf8");
const PATIENT = { timeout: 90_000 };

/** Freezes the process before this statement of the transaction that stores the order `late`, and reports its outcome. */
const freezeBefore = (statement: string): string => `
let hasLateOrder = false;
const { json } = Response.prototype;
Response.prototype.json = async function () {
  const page = await json.call(this);
  hasLateOrder = page.ids.includes("late");
  return page;
};
const { query } = pg.Client.prototype;
pg.Client.prototype.query = function (text, ...rest) {
  if (hasLateOrder && text === "${statement}" && pool._clients.includes(this)) {
    hasLateOrder = false;
    pool.once("release", (error) => console.log(error ? "rolled back" : "committed"));
    writeSync(1, "frozen\\n");
    process.kill(process.pid, "SIGSTOP");
  }
  return query.call(this, text, ...rest);
};
import { writeSync } from "node:fs";
import pg from "pg";
`;

/** Only the first reader of the second page gets the order `late`, so a write of the frozen replica would show. */
async function startFeed(): Promise<string> {
  const pages = new Map([
    ["0", [{ ids: ["a", "b"], next: 2 }]],
    [
      "2",
      [
        { ids: ["late"], next: 99 },
        { ids: ["c"], next: 3 },
      ],
    ],
  ]);
  const server = createServer(({ url = "" }, response) => {
    const [, after = ""] = url.split("=");
    response.end(JSON.stringify(pages.get(after)?.shift() ?? { ids: [], next: Number(after) }));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}/orders`;
}

function startReplica(name: string, code: string, env: Record<string, string>) {
  const file = join(inject("programs"), `${name}.mts`);
  writeFileSync(file, code);
  const child = spawn(process.execPath, ["--import", "tsx", file], { env: { ...process.env, ...env } });
  onTestFinished(() => void child.kill("SIGKILL"));
  const closed = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (chunk: Buffer) => (output += String(chunk)));
  return {
    child,
    prints: (pattern: RegExp) => expect.poll(() => output, PATIENT).toMatch(pattern),
    async stop(): Promise<unknown> {
      child.kill("SIGTERM");
      return (await closed)[0];
    },
  };
}

it.each(["begin", "commit"])(
  "rejects the write of a replica that froze before %s",
  { timeout: 240_000 },
  async (at) => {
    await using postgres = await startPostgres(await findPostgres());
    const storage = postgres.connectionString;
    const client = new Client(storage);
    await client.connect();
    await using _ = { [Symbol.asyncDispose]: () => client.end() };
    await client.query(migration);
    const cursor = async (): Promise<unknown> => (await client.query("select position from cursors")).rows[0].position;
    const env = { DATABASE_URL: storage, FEED_URL: await startFeed() };

    const frozen = startReplica(`feed-frozen-${at}`, freezeBefore(at) + program, env);
    await frozen.prints(/frozen/);
    const successor = startReplica(`feed-successor-${at}`, program, env);
    await expect.poll(cursor, PATIENT).toBe("3");
    frozen.child.kill("SIGCONT");
    await frozen.prints(/rolled back/);

    expect(await cursor()).toBe("3");
    {
      await using reader = await startApp({ name: "shop", storage, canBeRoot: false, logger: "silent" });
      const read = ["a", "b", "c", "late"].map((id) => reader.actors.of("order").get(id, { timeoutMs: 60_000 }));
      expect((await Promise.all(read)).map((view) => view?.value)).toEqual([
        "received",
        "received",
        "received",
        undefined,
      ]);
    }
    expect([await frozen.stop(), await successor.stop()]).toEqual([0, 0]);
  },
);
