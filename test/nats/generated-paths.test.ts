/**
 * The shortest path to every situation of the coordination machine, driven by real causes against real nodes over a real
 * nats-server. `test/tree/node/generated-paths.test.ts` plays many more of them in virtual time.
 */
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, expect, it } from "vitest";
import { Coverage, drive } from "../tree/node/paths/drive.js";
import type { Style, Timing } from "../tree/node/paths/family.js";
import { type ModelPath, pathsCovering } from "../tree/node/paths/model.js";
import { driveSlowStarts } from "../tree/node/paths/slow-starts.js";
import { type NatsServer, startNatsServer } from "../support/servers/nats-server.js";
import { IS_WHOLE } from "../support/sample.js";
import { natsStage } from "./nats-stage.js";

/** Long enough for a busy machine. */
const TIMING: Timing = {
  heartbeat: { minMs: 200, maxMs: 400 },
  failureDetector: { pauseMs: 800, deadMs: 3_200 },
  initTimeoutMs: 12_000,
  recoveryTimeoutMs: 12_000,
  cleanupTimeoutMs: 12_000,
  retryMs: 12_000,
  patienceMs: 20_000,
  settleMs: 200,
};

const STYLE: Style = { loss: "silence", failure: "report" };

/** Paths that are played at the same time, each in a tree of its own. */
const AT_ONCE = 20;

const PATHS = IS_WHOLE ? pathsCovering() : sampleOf(pathsCovering());

/**
 * Keeps each path that takes a transition which no earlier one takes. It also keeps all in which two children fail the
 * node at once: real failures may arrive apart, so one such path might miss its transition.
 */
function sampleOf(paths: readonly ModelPath[]): readonly ModelPath[] {
  const taken = new Set<string>();
  return paths.filter((path) => {
    const before = taken.size;
    for (const edge of path.flatMap(({ edges }) => edges)) taken.add(edge);
    return taken.size > before || path.some(({ name, edges }) => name === "twoFailed" && edges.length > 1);
  });
}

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

it("real nodes over NATS follow the coordination machine along the shortest paths", async () => {
  const coverage = new Coverage();
  const waiting = [...PATHS.entries()];
  const failures: string[] = [];
  const playOn = async (): Promise<void> => {
    for (let next = waiting.shift(); next !== undefined; next = waiting.shift()) {
      const [index, path] = next;
      const stage = natsStage(connection, `path-${index}`);
      await drive(path, { stage, timing: TIMING, style: STYLE, coverage }).catch((error: unknown) => {
        failures.push(String(error));
      });
    }
  };
  const slowStarts = (["DEGRADED", "FAILED"] as const).map((outcome) =>
    driveSlowStarts(natsStage(connection, `slow-${outcome}`), coverage, outcome),
  );
  await Promise.all([...slowStarts, ...Array.from({ length: AT_ONCE }, playOn)]);
  console.log(`over NATS: ${coverage.summary}`);
  expect(failures).toEqual([]);
  expect(coverage.missing).toEqual([]);
  expect(coverage.states.size).toBe(5);
});
