/** The conformance suite of logs on Raft: real folders, and a real server without JetStream. */
import { join } from "node:path";
import { connectNats } from "../../src/nats.js";
import { raftLog } from "../../src/raft.js";
import { describeLog } from "../log/conformance.js";
import { scratchFolder } from "../raft/folders.js";
import { startNatsServer } from "../support/nats-server.js";

describeLog("one folder", async () => {
  const folder = scratchFolder();
  const log = raftLog({ dir: folder.path });
  return {
    process: async () => ({ log, kill: null }),
    [Symbol.asyncDispose]: () => log.close().then(() => folder[Symbol.dispose]()),
  };
});

describeLog("Raft", async () => {
  const [server, folder, members] = [await startNatsServer(), scratchFolder(), ["a", "b", "c"]];
  const starting = members.map(async (member) => {
    const transport = await connectNats({ servers: server.url, tree: "t" });
    // No stall of a busy machine is to end a term.
    const log = raftLog({
      member,
      members,
      transport,
      dir: join(folder.path, member),
      preset: "wan",
      silenceMs: 10_000,
    });
    return { log, kill: () => transport.close() };
  });
  const all = await Promise.all(starting);
  let turn = 0;
  return {
    process: async () => all[turn++ % all.length] as (typeof all)[number],
    [Symbol.asyncDispose]: async () => {
      await Promise.all(all.map(({ log, kill }) => kill().then(() => log.ended)));
      await server.stop();
      folder[Symbol.dispose]();
    },
  };
});
