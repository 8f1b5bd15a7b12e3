/** The conformance suite of logs on Raft: real folders, and a real server without JetStream. */
import { raftLog } from "../../../src/raft.js";
import { describeLog } from "../../log/conformance.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { startMembers } from "../../log/raft/real-members.js";
import { startNatsServer } from "../../support/servers/nats-server.js";

describeLog("one folder", async () => {
  const folder = scratchFolder();
  const log = raftLog({ dir: folder.path });
  return {
    process: async () => ({ log, kill: null }),
    [Symbol.asyncDispose]: () => log.close().then(() => folder[Symbol.dispose]()),
  };
});

describeLog("Raft", async () => {
  const server = await startNatsServer();
  const { all, stop } = await startMembers({ servers: server.url, tree: "t" }, 10_000);
  let turn = 0;
  return {
    process: async () => all[turn++ % all.length] ?? all[0],
    [Symbol.asyncDispose]: () => stop().then(() => server.stop()),
  };
});
