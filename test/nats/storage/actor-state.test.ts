/** The actors' storage on real logs: a folder, a Raft group and JetStream, with restricted accounts and a frozen owner. */
import { join } from "node:path";
import { beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { logActors } from "../../../src/actors/state/log/log-actors.js";
import { actorLogNames } from "../../../src/actors/state/log/names.js";
import { type Log, memoryTransport } from "../../../src/index.js";
import { connectNats, formatNatsPermissions, jetStreamLog, natsPermissions } from "../../../src/nats.js";
import { conformsToActorState } from "../../actors/state/conformance.js";
import { actor, COMMITTED, FENCED, idsOf } from "../../actors/state/samples.js";
import { scratchFolder } from "../../log/raft/folders.js";
import { foundingMember } from "../../log/raft/founding-member.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { sample } from "../../support/sample.js";
import { startTcpProxy } from "../../support/servers/tcp-proxy.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { connect, QUICK } from "./jet-stream-kit.js";

ignoreStalls();

const RAFT_LOGS: readonly (readonly [string, readonly string[]])[] = [
  ["a folder", ["main"]],
  ["a Raft group", ["a", "b", "c"]],
];

describe.each(sample(RAFT_LOGS, 1))("logActors on %s", (_, members) => {
  let logs: readonly Log[];
  beforeAll(() => {
    const [folder, transport] = [scratchFolder(), memoryTransport()];
    const shared = { members, transport, silenceMs: PATIENCE_MS, onWarning: () => {} };
    const opened = members.map((member) => foundingMember({ ...shared, member, dir: join(folder.path, member) }));
    logs = opened;
    return async () => {
      // Members that all close at once would wait `silenceMs` for a successor. Without a transport they end at once.
      await transport.close();
      await Promise.all(opened.map((log) => log.close()));
      folder[Symbol.dispose]();
    };
  });
  conformsToActorState((process) => logActors(logs[process % logs.length] as Log));
});

describe("logActors on JetStream", () => {
  let server: NatsServer;
  let logs: readonly [Log, Log];
  beforeAll(async () => {
    server = await startNatsServer({ jetstream: true });
    const options = { servers: server.url, tree: "t" };
    const [first, second] = [await connectNats(options), await connectNats(options)];
    logs = [jetStreamLog(first, QUICK), jetStreamLog(second, QUICK)];
    return () => Promise.all([first.close(), second.close()]).then(() => server.stop());
  });
  conformsToActorState((process) => logActors(logs[process]));

  it("takes a shard from an owner that is cut off, whose late commit then never counts", async () => {
    await using proxy = await startTcpProxy(server.port);
    await using cutOff = logActors(jetStreamLog(await connect(`nats://127.0.0.1:${proxy.port}`), QUICK));
    await using other = logActors(logs[0]);
    const old = await (await cutOff.open("cut")).claim(0);
    expect(await old.commit({ actors: [actor("early")] })).toEqual(COMMITTED);
    proxy.pause();
    const late = old.commit({ actors: [actor("late")] });
    const kind = await other.open("cut");
    const next = await kind.claim(0);
    proxy.resume();
    expect(["fenced", "unknown"]).toContain((await late).status);
    await old.ended;
    expect([await old.commit({}), next.token > old.token]).toEqual([FENCED, true]);
    expect(idsOf(await kind.list({ shards: [0], limit: 9 }))).toEqual(["early"]);
  });
});

it("works on a hosted account with generated permissions, and reports its limit of streams", async () => {
  const logs = actorLogNames(["order", "cart"], { shards: 2 });
  const permissions = formatNatsPermissions(natsPermissions("shop", { tree: "t", logs }));
  const limits = "jetstream { max_file: 1GB, max_bytes_required: true, max_streams: 3 }";
  const config = `accounts { A { users: [{ user: u, password: p, ${permissions} }], ${limits} } }\nauthorization { timeout: 60 }`;
  const server = await startNatsServer({ jetstream: true, config });
  onTestFinished(() => server.stop());
  const log = jetStreamLog(await connect(server.url, { user: "u", pass: "p" }), {
    ...QUICK,
    streamBytesMax: 2_000_000,
  });
  await using state = logActors(log, { shards: 2 });
  const kind = await state.open("order");
  for (const shard of await Promise.all([kind.claim(0), kind.claim(1)]))
    expect(await shard.commit({ actors: [actor(`a${shard.shard}`)] })).toEqual(COMMITTED);
  expect((await kind.count()).total).toBe(2);
  await expect((await state.open("cart")).claim(0)).rejects.toMatchObject({ code: "LOG_UNAVAILABLE" });
});
