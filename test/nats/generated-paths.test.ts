/**
 * The shortest path to every situation of the coordination machine, driven by real causes against real nodes over a real
 * nats-server. `test/tree/node/generated-paths.test.ts` plays many more of them in virtual time.
 */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Coverage, drive } from "../tree/node/paths/drive.js";
import type { Style, Timing } from "../tree/node/paths/family.js";
import { type ModelPath, pathsCovering } from "../tree/node/paths/model.js";
import { type NatsServer, startNatsServer } from "../support/nats-server.js";
import { natsStage } from "./nats-stage.js";

/** Small. Where it was too small for a busy machine, the path is played again with the next longer one. */
const TIMING = {
  heartbeat: { minMs: 50, maxMs: 100 },
  failureDetector: { pauseMs: 200, deadMs: 800 },
  initTimeoutMs: 3_000,
  recoveryTimeoutMs: 3_000,
  cleanupTimeoutMs: 3_000,
  retryMs: 3_000,
  patienceMs: 5_000,
  settleMs: 50,
} satisfies Timing;

const LONGER = [1, 3, 10];

const STYLE: Style = { loss: "silence", failure: "report" };

/** Paths that are played at the same time, each in a tree of its own. */
const AT_ONCE = 20;

const PATHS = pathsCovering();

let server: NatsServer;
let connection: NatsConnection;
beforeAll(async () => {
  server = await startNatsServer();
  connection = await connect({ servers: server.url });
});
afterAll(async () => {
  await connection.close();
  await server.stop();
});

async function playPatiently(path: ModelPath, name: string, coverage: Coverage): Promise<void> {
  for (const [round, factor] of LONGER.entries()) {
    const stage = natsStage(connection, `${name}-${round}`);
    try {
      return await drive(path, { stage, timing: scaled(factor), style: STYLE, coverage });
    } catch (error) {
      if (round === LONGER.length - 1) throw error;
    }
  }
}

function scaled(factor: number): Timing {
  const { heartbeat, failureDetector, ...times } = TIMING;
  const longer = <Times extends object>(given: Times) =>
    Object.fromEntries(Object.entries(given).map(([name, ms]) => [name, factor * ms])) as Times;
  return { ...longer(times), heartbeat: longer(heartbeat), failureDetector: longer(failureDetector) };
}

it("real nodes over NATS follow the coordination machine along the shortest paths", async () => {
  const coverage = new Coverage();
  const waiting = [...PATHS.entries()];
  const failures: string[] = [];
  const playOn = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [index, path] = next;
      await playPatiently(path, `path-${index}`, coverage).catch((error: unknown) => {
        failures.push(String(error));
      });
    }
  };
  await Promise.all(Array.from({ length: AT_ONCE }, playOn));
  console.log(`over NATS: ${coverage.summary}`);
  expect(failures).toEqual([]);
  expect(coverage.missing).toEqual([]);
  expect(coverage.states.size).toBe(5);
});
