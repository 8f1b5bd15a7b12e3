/** Three members in this process, each with a real folder and its own connection to a real server. */
import { join } from "node:path";
import { connectNats, type NatsOptions } from "../../../src/nats.js";
import { initRaftCluster, raftLog } from "../../../src/raft.js";
import { scratchFolder } from "./folders.js";

/** `silenceMs` is to be so long that no stall of a busy machine ends a term. */
export async function startMembers(nats: NatsOptions, silenceMs: number) {
  const folder = scratchFolder();
  const members = ["a", "b", "c"];
  const { cluster } = await initRaftCluster({ dir: join(folder.path, "a"), member: "a", members });
  const start = async (member: string) => {
    const [transport, dir] = [await connectNats(nats), join(folder.path, member)];
    const log = raftLog({ cluster, member, members, transport, dir, preset: "wan", silenceMs });
    return { log, kill: () => transport.close() };
  };
  const all = await Promise.all([start("a"), start("b"), start("c")]);
  for (const member of members) await all[0].log.add(member);
  const stop = async (): Promise<void> => {
    await Promise.all(all.map(({ log, kill }) => kill().then(() => log.ended)));
    folder[Symbol.dispose]();
  };
  return { all, stop };
}
