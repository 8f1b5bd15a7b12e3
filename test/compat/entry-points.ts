/** Lets one piece of test code run against any release. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import type * as actors from "../../src/actors.js";
import type * as app from "../../src/app.js";
import type * as browser from "../../src/browser.js";
import type * as gateway from "../../src/gateway.js";
import type * as core from "../../src/index.js";
import type * as nats from "../../src/nats.js";
import type * as postgres from "../../src/postgres.js";
import type * as raft from "../../src/raft.js";
import type * as services from "../../src/services.js";
import type * as workflows from "../../src/workflows.js";

export type Release = typeof core &
  typeof nats &
  typeof raft &
  typeof services &
  typeof workflows &
  typeof actors &
  typeof postgres &
  typeof app &
  typeof gateway &
  typeof browser;

/** The module URLs of a built checkout. */
export function entryPointsOf(checkout: string): readonly string[] {
  const names = ["index", "nats", "raft", "services", "workflows", "actors", "postgres", "app", "gateway", "browser"];
  const files = names.map((name) => join(checkout, `dist/src/${name}.js`));
  return files.filter((file) => existsSync(file)).map((file) => pathToFileURL(file).href);
}

export async function importAll(urls: readonly string[]): Promise<Release> {
  return Object.assign({}, ...(await Promise.all(urls.map((url) => import(url))))) as Release;
}
