/**
 * What services of a tree pay: a call to a sibling beside a command to a child, a command by contract beside one by name,
 * commands within one process, and what it would cost to have the context travel by itself, in an AsyncLocalStorage.
 *
 * Over NATS parent, caller and worker are processes of their own. The floor of a call to a sibling is `request()` of the same
 * client through a third process, which passes it on as it is. The floor within one process is a function that gets and
 * returns copies, as handlers do. Moleculer is the peer of both; within one process it passes references.
 */
import { startNatsServer } from "../../test/support/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import type { Load } from "../commands/commands-load.js";
import { installPeers } from "../peers/moleculer.js";
import type { Role } from "./services-contestants.js";
import type { Question } from "./services-process.js";

const ONE: Load = { label: "1 in flight", inFlight: 1, isStaggered: false };
const MANY: Load = { label: "128 in flight", inFlight: 128, isStaggered: false };
const AWAITS: Load = { label: "100 awaits of other code", inFlight: 1, isStaggered: false };

const BASELINE = "command to a child";
const WITHIN = "command within one process";
const STORED = "the same with AsyncLocalStorage";
const FLOOR = "request() through a third process";

interface Variant {
  readonly variant: string;
  readonly role: Role;
  readonly way: string;
  readonly loads: readonly Load[];
}

const VARIANTS: readonly Variant[] = [
  { variant: BASELINE, role: "parent", way: "command", loads: [ONE, MANY] },
  { variant: "command by contract", role: "parent", way: "contract", loads: [ONE, MANY] },
  { variant: "call to a sibling", role: "sibling", way: "call", loads: [ONE, MANY] },
  { variant: FLOOR, role: "requesting", way: "request", loads: [ONE] },
  { variant: "Moleculer", role: "peerCaller", way: "peer", loads: [ONE] },
  { variant: WITHIN, role: "alone", way: "command", loads: [ONE, MANY] },
  { variant: STORED, role: "stored", way: "command", loads: [ONE, MANY] },
  { variant: "function with copies", role: "alone", way: "function", loads: [ONE, MANY] },
  { variant: "Moleculer within one process", role: "peerAlone", way: "peer", loads: [ONE, MANY] },
  { variant: WITHIN, role: "alone", way: "awaits", loads: [AWAITS] },
  { variant: STORED, role: "stored", way: "awaits", loads: [AWAITS] },
];

const isPeer = ({ role }: Pick<Variant, "role">): boolean => role.startsWith("peer");

export const services: Bench = {
  name: "services",
  question: "What do calls across the tree, contracts and a context that travels cost?",
  runs: 3,
  warmUps: 1,
  long: { runs: 6, warmUps: 2 },
  smokeOperations: 20,
  baseline: BASELINE,
  comparedWith: {
    [STORED]: WITHIN,
    "function with copies": WITHIN,
    "Moleculer within one process": WITHIN,
  },
  goals: {
    "call to a sibling, 1 in flight, p50": { of: "ratio", is: "<=", limit: 1.1, against: FLOOR },
  },
  chart: ["1 in flight, p50"],
  notes: [
    "A call to a sibling goes through the parent's process: four messages instead of two. Moleculer's goes to the other process without one.",
    "Contracts with types alone add nothing at run time: what their rows differ by is the noise of the machine.",
    "`with AsyncLocalStorage`: each handler runs in a store that holds its context, as an automatic variant would have it. `100 awaits of other code` is what everything else in such a process pays.",
    "`function with copies` packs and unpacks input and result, as a command does, and knows no deadline, order or failure. Moleculer passes references within one process.",
  ],
  stage,
};

async function stage({ operations, peers }: BenchOptions, measure: Measure): Promise<void> {
  if (peers) await installPeers();
  await using server = await startNatsServer();
  const variants = VARIANTS.filter((each) => peers || !isPeer(each));
  const answering: readonly Role[] = ["worker", "answering", "relaying", ...(peers ? (["peerWorker"] as const) : [])];
  const roles = [...new Set([...answering, ...variants.map(({ role }) => role)])];
  const programs = new Map(
    await Promise.all(roles.map(async (role) => [role, await begin(server.url, role)] as const)),
  );
  await using _ = together(...programs.values());
  const ask = async (role: Role, question: Question): Promise<readonly Reading[]> =>
    (await programs.get(role)?.ask(question)) as readonly Reading[];
  const subjectsOf = ({ variant, role, way, loads }: Variant): readonly Subject[] =>
    loads.map((load) => ({ variant, measure: () => ask(role, { way, load, operations }) }));
  await measure(variants.flatMap(subjectsOf));
}

async function begin(servers: string, role: Role): Promise<Program> {
  const program = forkProgram(new URL("services-process.ts", import.meta.url), { servers, role });
  await program.message();
  return program;
}
