/** A database that is far away, where round trips decide, and an application with many replicas. */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { startServer } from "../app/server.js";
import type { Bench, BenchOptions, Length, Measure, Reading } from "../harness/bench.js";
import { measureIdle } from "./idle.js";
import { measureOperations, OPERATIONS } from "./operations.js";
import { measurePeer, PEERS } from "./peers.js";
import type { Sampling, Stage } from "./stage.js";
import { measureStarts, STARTS } from "./starts.js";

const SAMPLING: Readonly<Record<Length, Sampling>> = {
  smoke: { roundTripMs: 2, samples: 1, steadyCalls: 3 },
  short: { roundTripMs: 50, samples: 5, steadyCalls: 80 },
  long: { roundTripMs: 50, samples: 25, steadyCalls: 400 },
};

const PARTS = [...Object.keys(OPERATIONS), ...Object.keys(STARTS), "idle"];

export const distance: Bench = {
  name: "distance",
  question: "How many round trips does each operation take, and what do idle replicas cost?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  baseline: null,
  parts: PARTS,
  notes: [
    "A relay adds 50 ms to each round trip to PostgreSQL and to NATS. A figure is a time divided by that delay and rounded, so it includes the processes' own work. The variant NATS also stores in PostgreSQL. The minimum is derived, not measured.",
    "The root, the caller and the worker are three replicas in one process, with default options. The worker makes the calls of own-event and steps, and the caller makes the rest. The rows handler and result count from the call of create, and a task returns its input. The row lock includes the release.",
    "An operation's figure is the shortest of five samples, or of 25 in a long run. A steady row is the median of 80 calls at 20 a second.",
    "A start is one sample on a prepared database, without the loading of modules. For join, another replica is already the root. The application has one workflow and one actor kind, or 21 and 11 if it is large.",
    "Each idle replica has ten workflows and five actor kinds, and ran a workflow 6 s before the 10 s that are measured. The relay adds no delay here.",
  ],
  stage: stageParts,
};

async function stageParts({ length, part, peers }: BenchOptions, measure: Measure): Promise<void> {
  await using postgres = await startServer();
  await using nats = await startNatsServer();
  const stage: Stage = { postgres, natsUrl: nats.url, isSmoke: length === "smoke", sampling: SAMPLING[length] };
  const names = part === undefined ? PARTS : [part];
  await measure([
    { variant: "PostgreSQL", measure: () => measureOperations(stage, names, false) },
    { variant: "NATS", measure: () => measureOperations(stage, names, true) },
    { variant: "minimum", measure: async () => minimaOf(names) },
    { variant: "PostgreSQL", measure: () => measureStarts(stage, names) },
    ...Object.keys(peers ? PEERS : {}).map((peer) => ({
      variant: peer,
      measure: () => measurePeer(stage, names, peer),
    })),
  ]);
  if (names.includes("idle")) await measure([{ variant: "PostgreSQL", measure: () => measureIdle(stage) }]);
}

function minimaOf(names: readonly string[]): Reading[] {
  const operations = Object.entries(OPERATIONS).filter(([name]) => names.includes(name));
  return operations.map(([name, { minimum }]) => ({ case: name, unit: "trips", value: minimum }));
}
