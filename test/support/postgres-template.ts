/** Vitest global setup: runs `initdb` once. Each server of the run gets a copy of its files, which is ten times as fast. */
import { appendFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { initialize, serverFolder, TEMPLATE_VARIABLE } from "./servers/postgres.js";
import { findProgram } from "./required-programs.js";

export default function setup(): (() => void) | undefined {
  const programs = findProgram("PostgreSQL");
  if (programs === undefined || TEMPLATE_VARIABLE in process.env) return undefined;
  const folder = serverFolder();
  initialize(programs, folder);
  // A test kills at most the server, and the operating system keeps what that has written.
  appendFileSync(join(folder, "data/postgresql.conf"), "fsync = off\n");
  process.env[TEMPLATE_VARIABLE] = folder;
  return () => rmSync(folder, { recursive: true });
}
