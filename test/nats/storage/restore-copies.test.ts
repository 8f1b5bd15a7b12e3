/** The number of copies that `restore` gives to new streams. */
import { expect, it } from "vitest";
import { startApp } from "../../../src/app.js";
import { temporaryFolder } from "../../app/storages.js";
import { runCli } from "../../cli/run-cli.js";
import { startNatsCluster } from "../../support/servers/nats-cluster.js";
import { ask, connect } from "./jet-stream-kit.js";

it.each([
  { servers: 3, flags: [], copies: 3 },
  { servers: 3, flags: ["--replicas", "1"], copies: 1 },
  { servers: 2, flags: ["--replicas", "2"], copies: 2 },
])("makes $copies on $servers servers with the flags $flags", async ({ servers, flags, copies }) => {
  const folder = temporaryFolder();
  await (await startApp({ name: "shop", storage: `file:${folder}/data` })).stop();
  await runCli(["backup", `${folder}/saved`, "--all", "--dir", `${folder}/data`]);
  await using cluster = await startNatsCluster(servers, { jetstream: true });
  const urls = cluster.urls.join(",");
  const run = await runCli(["restore", `${folder}/saved`, "--tree", "shop", "--servers", urls, ...flags]);
  expect(run.code).toBe(0);
  expect(run.stderr).not.toContain("warning");
  expect((await ask(await connect(urls), "STREAM.INFO.ft-shop-log-shop")).config.num_replicas).toBe(copies);
});
