import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { connectNats } from "../../src/nats.js";
import { raftLog } from "../../src/raft.js";
import { scratchFolder } from "../log/raft/folders.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { runCli } from "./run-cli.js";

it.each([
  ["p", "q"],
  ["main", "main"],
])("exits with 1 when %s and %s each lead a cluster without an id", async (one, other) => {
  const server = await startNatsServer();
  const transport = await connectNats({ servers: server.url, tree: "shop" });
  onTestFinished(() => transport.close().then(() => server.stop()));
  using folder = scratchFolder();
  const start = (member: string, name: string) =>
    raftLog({ member, members: [member], dir: join(folder.path, name), transport, onWarning: () => {} });
  await using first = start(one, "first");
  await using second = start(other, "second");
  await Promise.all([first.ready(), second.ready()]);
  const { stdout } = await runCli(["raft", "status", "--tree", "shop"], { code: 1, env: { NATS_URL: server.url } });
  expect(stdout).toContain("More than one cluster has a leader");
});
