/** Answered events to another replica over PostgreSQL, against socket.io. */
import { forkRemote } from "../app/remote.js";
import type { Measure, Subject } from "../harness/bench.js";
import { installPeers } from "../peers/moleculer.js";
import { IN_FLIGHT } from "./load.js";
import { Replicas, type Stage } from "./replicas.js";
import type { SocketIoProcess } from "./socket-io-process.js";

const SOCKET_IO = new URL("socket-io-process.ts", import.meta.url);

export async function measureRemote(measure: Measure, stage: Stage, forMs: number, peers: boolean): Promise<void> {
  await using replicas = new Replicas(stage);
  const holder = await replicas.start("holder");
  const caller = await replicas.start("caller");
  const range = { from: 0, count: IN_FLIGHT };
  await holder.start(range);
  const live = subjectOf("live actors", () => caller.rateTo(range, forMs));
  if (!peers) return await measureWarm(measure, [live]);

  await installPeers();
  await using ioHolder = await forkRemote<SocketIoProcess>(SOCKET_IO, { connectionString: stage.storage });
  await using ioCaller = await forkRemote<SocketIoProcess>(SOCKET_IO, { connectionString: stage.storage });
  const ids = await ioHolder.connect();
  await ioCaller.untilTwoServers();
  await measureWarm(measure, [
    subjectOf("emitWithAck", () => ioCaller.rateToClients(ids, forMs)),
    subjectOf("serverSideEmitWithAck", () => ioCaller.rateToServer(ids, forMs)),
    live,
  ]);
}

function subjectOf(variant: string, rate: () => Promise<number>): Subject {
  return { variant, measure: async () => [{ case: "remote events, rate", unit: "1/s", value: await rate() }] };
}

async function measureWarm(measure: Measure, subjects: readonly Subject[]): Promise<void> {
  for (const subject of subjects) await subject.measure();
  await measure(subjects);
}
