/**
 * Writes the configuration of every NATS server of a fleet in production.
 *
 *   node --import tsx examples/fleet/production/configure.ts FOLDER
 *
 * It reads `network.json` and head office's `registry.json` in the folder, and writes `passwords.json`, `hubs/NAME.conf`
 * and `sites/ID.conf` there. A site keeps its password until it leaves the registry.
 */
import { randomBytes } from "node:crypto";
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { load, loadRequired, save } from "../files.js";
import { Registry } from "../head-office.js";
import { hubConfig, Network, Passwords, siteConfig } from "./servers.js";

function newPassword(): string {
  return randomBytes(24).toString("hex");
}

function passwordsFor(ids: readonly string[], known: Passwords | null): Passwords {
  const ofSites = new Map(Object.entries(known?.sites ?? {}));
  return {
    hq: known?.hq ?? newPassword(),
    cli: known?.cli ?? newPassword(),
    route: known?.route ?? newPassword(),
    sites: Object.fromEntries(ids.map((id) => [id, ofSites.get(id) ?? newPassword()])),
  };
}

function configure(folder: string): void {
  const network = loadRequired(join(folder, "network.json"), Network);
  const registry = loadRequired(join(folder, "registry.json"), Registry);
  const passwordsFile = join(folder, "passwords.json");
  const known = load(passwordsFile, Passwords);
  const passwords = passwordsFor(Object.keys(registry.sites), known);
  save(passwordsFile, passwords);

  mkdirSync(join(folder, "hubs"), { recursive: true });
  for (const hub of network.hubs) save(join(folder, "hubs", `${hub.name}.conf`), hubConfig(hub, network, passwords));

  mkdirSync(join(folder, "sites"), { recursive: true });
  const fileOf = (id: string): string => join(folder, "sites", `${id}.conf`);
  for (const [id, password] of Object.entries(passwords.sites)) save(fileOf(id), siteConfig(id, password, network));

  const revoked = Object.keys(known?.sites ?? {}).filter((id) => !Object.hasOwn(registry.sites, id));
  for (const id of revoked) {
    rmSync(fileOf(id), { force: true });
    console.log(`To cut off ${id}, install the hub servers' files, and restart those servers one at a time.`);
  }
}

const [folder] = process.argv.slice(2);
if (folder === undefined) {
  console.error("Name the folder that contains network.json and registry.json.");
  process.exit(1);
}
process.umask(0o077); // Every file contains a password.
configure(folder);
