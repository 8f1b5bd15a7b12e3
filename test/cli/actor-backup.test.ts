/** `fractal-tree backup --actors`, and the restore of its files, from a folder to JetStream and back. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { logActors } from "../../src/actors/state/log/log-actors.js";
import type { Log } from "../../src/index.js";
import { jetStreamLog } from "../../src/nats.js";
import { raftLog } from "../../src/raft.js";
import { actor, idsOf } from "../actors/state/samples.js";
import { connect, QUICK } from "../nats/storage/jet-stream-kit.js";
import { scratchFolder } from "../log/raft/folders.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { runCli } from "./run-cli.js";

/** Adds an actor to the second of three shards, and returns what a host would see. */
async function visit(log: Log, id: string) {
  await using state = logActors(log, { shards: 3 });
  const kind = await state.open("order");
  const shard = await kind.claim(1);
  await shard.commit({ actors: [actor(id)] });
  return { identity: kind.identity, token: shard.token, ids: idsOf(await kind.list({ shards: [1], limit: 9 })) };
}

it("moves all logs of the actors between engines, with their identity and rising tokens", async () => {
  using folder = scratchFolder();
  await using server = await startNatsServer({ jetstream: true });
  const path = (name: string): string => join(folder.path, name);
  const filesIn = (name: string): string[] => readdirSync(path(name)).map((file) => join(path(name), file));
  const cli = (...args: string[]) => runCli(args, { env: { NATS_URL: server.url } });

  await using original = raftLog({ dir: path("original") });
  const first = await visit(original, "a");
  await cli("backup", path("one"), "--actors", "--dir", path("original"));
  expect(readdirSync(path("one"))).toEqual(["actors.kinds.backup", "actors.order.1.backup"]);
  expect((await cli("backup", path("one"), "--actors", "--verify")).stdout).toContain("order.1.backup is intact");
  const incomplete = await runCli(
    ["restore", path("one/actors.kinds.backup"), "--tree", "t", "--servers", server.url],
    { code: 1 },
  );
  expect(incomplete.stderr).toMatch(/lacks actors\.order\.1.*BACKUP_INCOMPLETE/);
  await cli("restore", ...filesIn("one"), "--tree", "t");
  const second = await visit(jetStreamLog(await connect(server.url), QUICK), "b");
  await cli("backup", path("two"), "--actors", "--tree", "t");
  await cli("restore", ...filesIn("two"), "--dir", path("restored"));
  await using restored = raftLog({ dir: path("restored") });
  const third = await visit(restored, "c");

  expect(third).toMatchObject({ identity: first.identity, ids: ["a", "b", "c"] });
  expect([second.token > first.token, third.token > second.token]).toEqual([true, true]);
  const otherPrefix = ["backup", path("three"), "--actors", "--log", "other", "--dir", path("restored")];
  expect((await runCli(otherPrefix, { code: 1 })).stderr).toContain("other.kinds");
});
