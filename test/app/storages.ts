/** Real storages that end with the test. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import type { AppOptions } from "../../src/app.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

export function temporaryFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "fractal-tree-"));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  return folder;
}

/** Returns the options of an application on a new storage. */
export async function shopOn(storage: "a folder" | "JetStream" | "PostgreSQL"): Promise<AppOptions> {
  if (storage === "a folder") return { name: "shop", storage: `file:${temporaryFolder()}` };
  const server = await (storage === "JetStream"
    ? startNatsServer({ jetstream: true })
    : startPostgres(await findPostgres()));
  onTestFinished(async () => await server[Symbol.asyncDispose]());
  if ("url" in server) return { name: "shop", storage: "jetstream", nats: server.url };
  return { name: "shop", storage: server.connectionString };
}
