/**
 * A command to another process beside the plain `request()` of the same NATS client, both with the same object packed by
 * msgpackr and echoed. `request()` comes twice: as the client has it by default, and without the stack trace that it
 * otherwise takes for each request, which is how our own transport connects.
 *
 * Two floors, which know no deadline, no validation and no failure: what the client allows at best with a publish for each
 * message (one subscription for all answers, and a Map of who waits), and with a publish for each 64 of them. Moleculer is
 * the peer, over the same server. Each has a process that calls and one that answers to itself, as a user would have it: what
 * V8 makes of the code that several share depends on all of them.
 */
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import { BASELINE, CANDIDATE, CONTESTANTS, FLOOR, PEER } from "./commands-contestants.js";
import type { Load } from "./commands-load.js";
import { measureOverhead, OVERHEAD_BASELINES } from "./overhead.js";
import { measureStreams, STREAM_BASELINES, STREAM_GOALS } from "./streams.js";
import { installPeers } from "../peers/moleculer.js";

const closedLoop = (inFlight: number): Load => ({ label: `${inFlight} in flight`, inFlight, isStaggered: false });
const LOADS: readonly Load[] = [1, 128, 1_024].map(closedLoop);
const LONG_LOADS: readonly Load[] = [closedLoop(16), { label: "128 staggered", inFlight: 128, isStaggered: true }];
/** A long run measures all contestants. */
const MAIN_VARIANTS: readonly string[] = [CANDIDATE, BASELINE, FLOOR, PEER];

export const commands: Bench = {
  name: "commands",
  question: "What does a command cost beside request() of the same NATS client?",
  runs: 5,
  warmUps: 2,
  long: { runs: 15, warmUps: 6 },
  smokeOperations: 20,
  baseline: BASELINE,
  comparedWith: { ...OVERHEAD_BASELINES, ...STREAM_BASELINES },
  parts: ["echo", "overhead", "streams"],
  goals: { [`${CANDIDATE}, 1 in flight, p50`]: { is: "<=", limit: 1, against: BASELINE }, ...STREAM_GOALS },
  notes: [
    "`publish, one inbox`: one subscription for all answers and a Map of who waits, with no deadline, validation or failure. `publish of batches` does so with one publish for 64 calls, and is the floor.",
    "`staggered`: callers await up to three promises or up to three turns of the event loop between two commands, the same draws for all.",
    "For calls, Moleculer uses JSON, the faster one of its serializers. For streams of bytes, it uses CBOR.",
    "In the part `overhead`, each of 16 leaves in four processes has one waiting task at a time, so nothing hides the round trip. Plain requests are its floor.",
    "In the part `streams`, rates and CPU times are for chunks, and include the opening of their streams. `CPU` is that of the producer and the consumer, without the server's. `lone delay` is one way for a chunk of 100 bytes, after a pause of 2 ms.",
  ],
  stage,
};

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  const isWanted = (part: string): boolean => (options.part ?? part) === part;
  if (isWanted("echo")) await measureEcho(options, measure);
  if (isWanted("overhead")) await measureOverhead(options, measure);
  if (isWanted("streams")) await measureStreams(options, measure);
}

async function measureEcho({ length, operations, peers }: BenchOptions, measure: Measure): Promise<void> {
  if (peers) await installPeers();
  await using server = await startNatsServer();
  const wanted = length === "long" ? [...CONTESTANTS.keys()] : MAIN_VARIANTS;
  const variants = wanted.filter((variant) => peers || variant !== PEER);
  const workers = await Promise.all(variants.map((variant) => begin(server.url, variant, false)));
  const callers = await Promise.all(variants.map((variant) => begin(server.url, variant, true)));
  await using _ = together(...workers, ...callers);
  const subjectsOf = (load: Load): readonly Subject[] =>
    variants.map((variant, i) => ({
      variant,
      measure: async () => (await callers[i]?.ask({ load, operations })) as readonly Reading[],
    }));
  await measure([...LOADS, ...(length === "long" ? LONG_LOADS : [])].flatMap(subjectsOf));
}

async function begin(servers: string, variant: string, calls: boolean): Promise<Program> {
  const program = forkProgram(new URL("commands-process.ts", import.meta.url), { servers, variant, calls });
  await program.message();
  return program;
}
