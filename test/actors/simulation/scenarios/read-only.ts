/** One host cannot write, and must leave its shards to the others. Or no host can, and all must stay ready. */
import { LEASE_MS, type Member } from "../cluster.js";
import type { Scenario, Stage } from "../stage.js";

export const READ_ONLY: Scenario = {
  name: "read-only storage",
  settings: () => ({ isDeleting: false }),
  play: async (stage) => {
    await stage.finishWork();
    await stage.pick([oneHost, newHost, allHosts])(stage);
    stage.storage.isReadOnly = () => false;
    await stage.eventually(() => {
      const unready = stage.cluster.hosts.find((host) => !isReady(host));
      return unready === undefined ? null : ["readiness", `${unready.name} can write again, and is not ready`];
    });
  },
};

async function oneHost(stage: Stage): Promise<void> {
  const { storage, database, cluster } = stage;
  const owner = cluster.hosts.find(({ name }) => name === database.claimOf("a")?.connection.name) as Member;
  storage.isReadOnly = ({ name }) => name.startsWith(`${owner.role}@`);
  await sendToAll(stage);
  await stage.eventually(() => (isReady(owner) ? ["readiness", `${owner.name} cannot write, and is ready`] : null));
}

async function newHost(stage: Stage): Promise<void> {
  stage.storage.isReadOnly = ({ name }) => name.startsWith("h9@");
  stage.cluster.start("h9");
  await stage.clock.advance(stage.pick([100, LEASE_MS]));
  await sendToAll(stage);
  const hosting = stage.cluster.members.get("h9");
  if (hosting?.host) stage.journal.violated("readiness", `${hosting.name} cannot write, and host() has resolved`);
}

async function allHosts(stage: Stage): Promise<void> {
  const { storage, cluster, clock, journal } = stage;
  await stage.eventually(() => (cluster.hosts.every(isReady) ? null : ["readiness", "a host does not become ready"]));
  storage.isReadOnly = () => true;
  for (const untilMs = clock.now() + 6 * LEASE_MS; clock.now() < untilMs && journal.broken.length === 0;) {
    if (stage.random() < 0.2) stage.workload.act();
    await clock.advance(100);
    const unready = cluster.hosts.find((host) => !isReady(host));
    if (unready !== undefined) journal.violated("readiness", `no host can write, and ${unready.name} is not ready`);
  }
}

async function sendToAll(stage: Stage): Promise<void> {
  const sends = ["a", "b", "c"].map((id) => stage.workload.send(stage.client, id, "tell"));
  await stage.settle(
    Promise.all(sends.map((send) => stage.expectHarmless(send, "beside a read-only host", "readiness"))),
  );
}

function isReady({ node }: Member): boolean {
  return node?.health.ready === true;
}
