/**
 * A floor of the benchmark `nodes`: of as many leaves nothing but their XState machines, led from DISCONNECTED to SYNCHRONIZED
 * by the one event that a leaf gets, and the five frames of their start, written, published, delivered and read.
 */
import { memoryTransport } from "fractal-tree";
import { setTimeout as sleep } from "node:timers/promises";
import { realClock } from "../../src/base/time/real-clock.js";
import { NO_CHILDREN } from "../../machines/node/thresholds.js";
import { CoordinationRun } from "../../src/tree/node/coordination/coordination-run.js";
import { decodeFrame, encodeFrame } from "../../src/tree/protocol/codec.js";
import type { Reading } from "../harness/bench.js";
import { programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { START_FRAMES } from "./start-frames.js";

const { leaves } = programInput() as { readonly leaves: number };

const HEADER = { version: 1, session: "q3JkT0aZ", ack: 1, broadcastAck: 0, credit: 1_024 };

function createRuns(): readonly CoordinationRun[] {
  const thresholds = { degraded: { count: 1 }, failed: { fraction: 1 } };
  const times = { initTimeoutMs: 120_000, recoveryTimeoutMs: null, cleanupTimeoutMs: 5_000 };
  const options = { thresholds, ...times, clock: realClock, autonomous: false, inspect: null };
  return Array.from({ length: leaves }, (_, i) => {
    return new CoordinationRun(`root.n${i}`, options, true, { emitted: () => {} });
  });
}

/** Every leaf's frames to a listener of its own. */
function exchange(): Promise<void> {
  const transport = memoryTransport();
  let left = leaves * START_FRAMES.length;
  return new Promise((resolve) => {
    for (let i = 0; i < leaves; i++) {
      for (const [place, { direction, messages }] of START_FRAMES.entries()) {
        transport.subscribe(`floor.${place}.n${i}`, (payload) => {
          if (decodeFrame(payload, direction).kind !== "frame") throw new Error("malformed");
          if (--left === 0) resolve();
        });
        transport.publish(`floor.${place}.n${i}`, encodeFrame({ ...HEADER, messages }));
      }
    }
  });
}

async function measure(): Promise<readonly Reading[]> {
  const before = heapBytes();
  const startedAtMs = performance.now();
  const runs = createRuns();
  const createdMs = performance.now() - startedAtMs;
  for (const run of runs) run.start();
  for (const run of runs) run.send({ type: "coordination.requested", counts: NO_CHILDREN });
  const synchronizedMs = performance.now() - startedAtMs;
  await sleep(100);
  const heap = heapBytes() - before;
  const ready = runs.filter(({ actor }) => actor.getSnapshot().value === "SYNCHRONIZED").length;
  const exchangeAtMs = performance.now();
  await exchange();
  const ms = synchronizedMs + performance.now() - exchangeAtMs;
  return [
    { case: "nodes SYNCHRONIZED", unit: "", value: ready },
    { case: "heap per leaf", unit: "B", value: heap / leaves },
    { case: "creation of the tree", unit: "ms", value: createdMs },
    { case: "creation to SYNCHRONIZED, the machine alone", unit: "ms", value: synchronizedMs },
    { case: "creation to SYNCHRONIZED", unit: "ms", value: ms },
    { case: "creation to SYNCHRONIZED, per leaf", unit: "µs", value: (ms * 1_000) / leaves },
  ];
}

reportToParent(await measure());
