/** The statements and messages of an application with live actors but no room, against the previous release. */
import { setTimeout as sleep } from "node:timers/promises";
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Postgres } from "../../test/support/postgres.js";
import { PREVIOUS, type Release } from "../app/previous.js";
import type { Measure, Reading } from "../harness/bench.js";
import { Replicas, type Stage } from "./replicas.js";
import { countedRole } from "./statements.js";

const ACTORS = 100;

export interface Window {
  readonly postgres: Postgres;
  readonly stage: Stage;
  readonly windowMs: number;
}

export async function measureNoRooms(measure: Measure, window: Window, peers: boolean): Promise<void> {
  const subjects = [{ variant: "no rooms", measure: () => trafficOf("startApp", window) }];
  if (peers) subjects.push({ variant: PREVIOUS, measure: () => trafficOf(PREVIOUS, window) });
  await measure(subjects, { isSlow: true });
}

/** Both the work and the time are fixed, because timers cause a part of the traffic. */
async function trafficOf(release: Release, { postgres, stage, windowMs }: Window): Promise<Reading[]> {
  await using nats = await startNatsServer();
  const role = await countedRole(postgres);
  await using replicas = new Replicas({ ...stage, storage: role.connectionString, nats: nats.url, release });
  const root = await replicas.start("root");
  const holder = await replicas.start("holder");
  async function messages(): Promise<number> {
    const response = await fetch(`${nats.monitoringUrl}/varz`);
    return ((await response.json()) as { readonly in_msgs: number }).in_msgs;
  }

  await sleep(windowMs / 4); // The work of the start is not counted.
  const before = { statements: await role.statements(), messages: await messages() };
  const over = sleep(windowMs);
  for (let from = 0; from < ACTORS; from++) {
    await holder.start({ from, count: 1 });
    await root.find({ from, count: 1 }, "holder");
  }
  await root.count();
  await over;
  return [
    { case: "statements", unit: "", value: (await role.statements()) - before.statements },
    { case: "messages", unit: "", value: (await messages()) - before.messages },
  ];
}
