/** How much a service still answers when callers ask more than it can do, and how soon it recovers. */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import type { Bench, Reading } from "../harness/bench.js";
import { together } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import { goodputCase, LOADS } from "./curve.js";
import {
  CALLERS,
  CAPACITIES,
  CAPACITIES_WITH_SIGNAL,
  CONNECTIONS,
  type ServerInput,
  withDefaults,
} from "./default-services.js";
import { type Phases, runTrial, type Service } from "./open-loop.js";
import { moleculer, queueGroup } from "./peer-services.js";
import {
  DEADLINE_MS,
  HANDLER_MS,
  hotActor,
  type Place,
  poolOfMembers,
  runsWithChild,
  threeLevels,
} from "./services.js";

type Start = (place: Place) => Promise<Service>;

const OURS: Readonly<Record<string, Start>> = {
  "three levels": threeLevels,
  "varying durations": (place) => threeLevels(place, () => -HANDLER_MS * Math.log(1 - Math.random())),
  pool: (place) => poolOfMembers(place, { direct: false }),
  "direct pool": (place) => poolOfMembers(place, { direct: true }),
  "hot actor": hotActor,
  workflows: runsWithChild,
};

const PEERS: Readonly<Record<string, Start>> = {
  Moleculer: moleculer,
  "Moleculer with a queue of 20": (place) => moleculer(place, 20),
  "NATS queue group": queueGroup,
};

const FULL: Phases = { rampMs: 4_000, countedMs: 8_000, recoveryMaxMs: 20_000 };
/** A node needs some timeouts to find its limit. */
const WITH_DEFAULTS: Phases = { rampMs: 15_000, countedMs: 8_000, recoveryMaxMs: 0 };
const WITH_SIGNAL: Phases = { rampMs: 3 * DEADLINE_MS, countedMs: 8_000, recoveryMaxMs: 0 };
const SMOKE: Phases = { rampMs: 0, countedMs: 300, recoveryMaxMs: 100 };

let services = 0;

export const overload: Bench = {
  name: "overload",
  question: "What does a service answer in time at up to five times its capacity, and how soon does it recover?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  baseline: null,
  parts: ["defaults", "signal", "sized"],
  notes: [
    "Calls arrive at a fixed multiple of the capacity, and have a deadline of 1 s. With default options, each service has a process of its own, and the 8 s after the first 15 s count. Its handlers share ten connections for 100 ms each, or await and then block the event loop for 20 ms. For handlers that obey their signal, the 8 s after the first 3 s count.",
    "In the other rows, the concurrency is sized by hand to the capacity. There, calls arrive for 12 s, of which the last 8 s count, and then at 0.7 times for up to 20 s. A recovery near 19 deadlines therefore means that the service did not recover. Each service has four slots, handlers that wait for 100 ms, and room for 1,024 waiting calls; Moleculer uses its bulkhead.",
    "Its queue of 20 is sized by hand to fit the deadline. With random durations the capacity follows from their mean, so a share can slightly exceed 100%. Calls cross a NATS server, with all nodes in one process. The actor is a live actor, and the runs are stored in memory and have no deadline.",
    "Their capacity counts only their two steps of 250 ms, although a run also holds its slot while it is loaded and stored.",
  ],
  async stage({ length, peers, part }, measure) {
    if (peers) await installPeers();
    await using server = await startNatsServer();
    const includes = (name: string): boolean => (part ?? name) === name;
    const orSmoke = (full: Phases): Phases => (length === "smoke" ? SMOKE : full);
    if (includes("defaults")) await measure(defaultVariants(server.url, peers, orSmoke(WITH_DEFAULTS)));
    if (includes("signal")) {
      await using postgres = await startPostgres(await findPostgres());
      await measure(signalVariants(server.url, postgres.connectionString, orSmoke(WITH_SIGNAL)));
    }
    if (!includes("sized")) return;
    const phases = orSmoke(FULL);
    const variants = Object.entries({ ...OURS, ...(peers && PEERS) });
    await measure(
      variants.map(([variant, start]) => ({ variant, measure: () => atAllLoads(start, server.url, phases) })),
    );
  },
};

function defaultVariants(servers: string, hasPeers: boolean, phases: Phases) {
  const libraries = (hasPeers ? Object.keys(CALLERS) : ["fractal-tree"]) as ServerInput["library"][];
  return (Object.keys(CAPACITIES) as ServerInput["handlers"][]).flatMap((handlers) =>
    libraries.map((library) => ({
      variant: `${library}, ${handlers}`,
      measure: () => atTwoLoads({ servers, library, handlers }, phases),
    })),
  );
}

function signalVariants(servers: string, connectionString: string, phases: Phases) {
  return (Object.keys(CAPACITIES_WITH_SIGNAL) as ServerInput["handlers"][]).map((handlers) => ({
    variant: `fractal-tree, ${handlers}`,
    measure: () => atTwoLoads({ servers, library: "fractal-tree", handlers, connectionString }, phases),
  }));
}

async function atTwoLoads(input: Omit<ServerInput, "name">, phases: Phases): Promise<Reading[]> {
  const at = async (load: number): Promise<Reading> => {
    await using service = await withDefaults({ ...input, name: `s${++services}` });
    if (input.connectionString !== undefined) await openConnections(service);
    const { goodput } = await runTrial(service, load, phases);
    return { case: goodputCase(load), unit: "%", value: 100 * goodput };
  };
  return await Promise.all([at(2), at(5)]);
}

/** A pool connects on demand, which is not what is measured. */
async function openConnections(service: Service): Promise<void> {
  await Promise.allSettled(Array.from({ length: CONNECTIONS }, () => service.call()));
}

/** The handlers only wait, so the copies of the service for all loads can run at once. */
async function atAllLoads(start: Start, servers: string, phases: Phases): Promise<Reading[]> {
  const starting = LOADS.map(async (load) => ({ load, service: await start({ servers, name: `s${++services}` }) }));
  const copies = await Promise.all(starting);
  await using _ = together(...copies.map(({ service }) => service));
  const readings = await Promise.all(copies.map(({ service, load }) => atLoad(service, load, phases)));
  return readings.flat();
}

async function atLoad(service: Service, load: number, phases: Phases): Promise<Reading[]> {
  const { goodput, recoveryMs, failures } = await runTrial(service, load, phases);
  const answered = { case: goodputCase(load), unit: "%", value: 100 * goodput };
  if (service.deadlineMs === null) return [answered, { case: `load ${load}, failed`, unit: "runs", value: failures }];
  return [answered, { case: `load ${load}, recovery to deadline`, unit: "×", value: recoveryMs / service.deadlineMs }];
}
