/** Statements that were given up while the network dropped their packets, on test hosts with a real PostgreSQL. */
import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { expect, inject, it } from "vitest";
import { Hosts } from "../../support/servers/hosts.js";
import { needsHosts } from "../../support/needs-hosts.js";
import { type Postgres, serverUser } from "../../support/servers/postgres.js";
import { queryOnce } from "../../support/servers/postgres-replica.js";
import { requiredProgram } from "../../support/required-programs.js";
import { postgresOn } from "../../support/servers/servers-on-hosts.js";

async function enableTls(server: Postgres): Promise<void> {
  await requiredProgram("openssl");
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=db -keyout server.key -out server.crt".split(" ");
  execFileSync("openssl", request, { cwd: join(server.folder, "data"), stdio: "ignore", ...serverUser() });
  await queryOnce(server, "alter system set ssl = on");
  await queryOnce(server, "select pg_reload_conf()");
  await expect.poll(() => queryOnce(server, "show ssl")).toEqual([{ ssl: "on" }]);
}

it.for([
  { mode: "disable", by: "runtime", says: "did not answer within 300 ms" },
  { mode: "no-verify", by: "runtime", says: "did not answer within 300 ms" },
  { mode: "disable", by: "driver", says: "Query read timeout" },
])("do not arrive later, with sslmode=$mode and a timeout of the $by", async ({ mode, by, says }) => {
  needsHosts();
  await using hosts = new Hosts("app", "db");
  await using server = await postgresOn(hosts, "db");
  const isTls = mode !== "disable";
  if (isTls) await enableTls(server);
  await queryOnce(server, "create table orders ()");
  const sessions = (): Promise<unknown> =>
    queryOnce(server, "select ssl from pg_stat_activity join pg_stat_ssl using (pid) where client_addr is not null");

  const program = join(inject("programs"), "test/postgres/late-writer.js");
  const writer = hosts.spawn("app", [process.execPath, program, `${server.url}?sslmode=${mode}`, by], {
    stdio: ["ignore", "ignore", "inherit", "ipc"],
  });
  await once(writer, "message");
  expect(await sessions()).toEqual([{ ssl: isTls }]);
  hosts.cut(["app"]);
  writer.send("write");
  const [outcome] = await once(writer, "message");
  expect(outcome).toContain(says);

  hosts.heal();
  await expect.poll(sessions).toEqual([]);
  expect(await queryOnce(server, "select from orders")).toEqual([]);
  expect(writer.exitCode).toBeNull();
});
