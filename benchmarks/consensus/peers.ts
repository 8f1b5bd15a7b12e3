/** How long etcd and JetStream, each with three servers and its defaults, take no write after their leader was killed. */
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { type Etcd, startEtcd } from "../../test/support/servers/etcd.js";
import { startNatsCluster } from "../../test/support/servers/nats-cluster.js";
import { PATIENCE_MS } from "../../test/support/patience.js";
import type { Reading } from "../harness/bench.js";
import { closing } from "../harness/child-process.js";

const ATTEMPT_MS = 100;

async function post(url: string, body: object, timeoutMs: number): Promise<unknown> {
  const response = await fetch(url, {
    method: "POST",
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(timeoutMs),
  });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** Its place among the members. */
export async function etcdLeader({ urls }: Etcd): Promise<number> {
  const all = await Promise.all(urls.map((url) => post(`${url}/v3/maintenance/status`, {}, PATIENCE_MS)));
  return (all as { leader: string; header: { member_id: string } }[]).findIndex(
    (each) => each.leader === each.header.member_id,
  );
}

export async function etcdFailover(): Promise<readonly Reading[]> {
  await using etcd = await startEtcd({ members: 3 });
  const leader = await etcdLeader(etcd);
  const put = () => post(`${etcd.urls[(leader + 1) % 3]}/v3/kv/put`, { key: btoa("k"), value: btoa("v") }, ATTEMPT_MS);
  return await outage({ kill: () => etcd.kill(leader), write: put });
}

export async function jetStreamFailover(): Promise<readonly Reading[]> {
  await using cluster = await startNatsCluster(3, { jetstream: true });
  const clients = await Promise.all(cluster.urls.map((servers) => connect({ servers, reconnect: false })));
  await using _ = closing({ close: () => Promise.all(clients.map((each) => each.close())) });
  const request = async (place: number, subject: string, body: object, timeout = 2_000) => {
    const reply = await (clients[place % 3] as NatsConnection).request(subject, JSON.stringify(body), { timeout });
    const answer = reply.json<{ error?: object; cluster?: { leader?: string } }>();
    if (answer.error !== undefined) throw new Error(JSON.stringify(answer.error));
    return answer;
  };
  await insist(() => request(0, "$JS.API.STREAM.CREATE.s", { name: "s", subjects: ["s"], num_replicas: 3 }));
  await insist(() => request(0, "s", {}));
  const stream = await request(0, "$JS.API.STREAM.INFO.s", {});
  const leader = clients.findIndex(({ info }) => info?.server_name === stream.cluster?.leader);
  const server = cluster.servers[leader];
  if (server === undefined) throw new Error("the stream has no leader");
  return await outage({ kill: () => server.kill(), write: () => request(leader + 1, "s", {}, ATTEMPT_MS) });
}

async function outage({
  kill,
  write,
}: Readonly<Record<"kill" | "write", () => Promise<unknown>>>): Promise<readonly Reading[]> {
  await insist(write);
  const killedMs = performance.now();
  await kill();
  await insist(write);
  return [{ case: "kill to first commit, p50", unit: "ms", value: performance.now() - killedMs }];
}

async function insist(attempt: () => Promise<unknown>): Promise<unknown> {
  for (const untilMs = performance.now() + PATIENCE_MS; ; await sleep(10)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
    }
  }
}
