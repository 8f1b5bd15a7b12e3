/**
 * Calls from gateways to a pool over NATS: on direct routes, through the root, and as plain `request()` to a queue group.
 * The root, each member and each gateway is a process of its own.
 */
import { readFile } from "node:fs/promises";
import { type NatsServer, startNatsServer } from "../../test/support/servers/nats-server.js";
import type { Bench, BenchOptions, Measure, Reading } from "../harness/bench.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import type { Load } from "../commands/commands-load.js";
import type { ProcessInput, Question } from "./routes-process.js";

const DIRECT = "direct pool";
const THROUGH_ROOT = "pool through the root";
const QUEUE_GROUP = "request() to a queue group";
const SMALL = "1 gateway, 1 member";
const LARGE = "8 gateways, 8 members";

const LOAD: Load = { label: "128 in flight", inFlight: 128, isStaggered: false };
const RATE = `${LOAD.label}, rate`;
const CPU_PER_CALL = "CPU per call, all processes";
const ROOT_SHARE = "CPU of the root, of the members'";

/** Calls of each gateway in one measurement. */
const CALLS = 20_000;

interface Layout extends Pick<ProcessInput, "route" | "members"> {
  readonly gateways: number;
}

const BY_ROUTE: Readonly<Record<string, Layout>> = {
  [DIRECT]: { route: "direct", gateways: 1, members: 2 },
  [THROUGH_ROOT]: { route: "tree", gateways: 1, members: 2 },
  [QUEUE_GROUP]: { route: "queue group", gateways: 1, members: 2 },
};

export const routes: Bench = {
  name: "routes",
  question: "What do direct routes to a pool's members gain over calls through the root?",
  runs: 3,
  warmUps: 2,
  long: { runs: 11, warmUps: 4 },
  smokeOperations: 200,
  baseline: THROUGH_ROOT,
  comparedWith: { [LARGE]: SMALL, [SMALL]: SMALL },
  notes: [
    "Each gateway has 128 calls in flight, and the members echo 200 bytes. The first three variants have one gateway and two members; the last two use direct routes.",
    "`all processes` includes the NATS server where the system has /proc.",
    "`request()` uses the NATS client's default options.",
  ],
  stage,
};

async function stage({ length, operations }: BenchOptions, measure: Measure): Promise<void> {
  await using server = await startNatsServer();
  const many = length === "smoke" ? 2 : 8;
  const bySize: Readonly<Record<string, Layout>> = {
    [SMALL]: { route: "direct", gateways: 1, members: 1 },
    [LARGE]: { route: "direct", gateways: many, members: many },
  };
  for (const layouts of [BY_ROUTE, bySize]) {
    const started = await Promise.all(
      Object.entries(layouts).map(([variant, layout]) => deploy(variant, layout, server)),
    );
    await using _ = together(...started.flatMap(({ roots, members, gateways }) => [...roots, ...members, ...gateways]));
    await measure(
      started.map((each) => ({ variant: each.variant, measure: () => measureCalls(each, operations ?? CALLS) })),
    );
  }
}

interface Deployment {
  readonly variant: string;
  readonly server: NatsServer;
  /** Empty for a queue group. */
  readonly roots: readonly Program[];
  readonly members: readonly Program[];
  readonly gateways: readonly Program[];
}

async function deploy(variant: string, layout: Layout, server: NatsServer): Promise<Deployment> {
  const shared = {
    servers: server.url,
    tree: variant.replaceAll(/\W+/g, "-"),
    route: layout.route,
    members: layout.members,
  };
  const start = (role: ProcessInput["role"], length: number): Promise<readonly Program[]> =>
    Promise.all(Array.from({ length }, () => startProcess({ ...shared, role })));
  const [roots, members] = await Promise.all([
    start("root", layout.route === "queue group" ? 0 : 1),
    start("member", layout.members),
  ]);
  return { variant, server, roots, members, gateways: await start("gateway", layout.gateways) };
}

async function startProcess(input: ProcessInput): Promise<Program> {
  const program = forkProgram(new URL("routes-process.ts", import.meta.url), input);
  await program.message();
  return program;
}

async function measureCalls(deployment: Deployment, operations: number): Promise<readonly Reading[]> {
  const { roots, gateways } = deployment;
  const calls = operations * gateways.length;
  const before = await cpuTimes(deployment);
  const startedAtMs = performance.now();
  await Promise.all(gateways.map((gateway) => gateway.ask({ load: LOAD, operations } satisfies Question)));
  const tookMs = performance.now() - startedAtMs;
  const after = await cpuTimes(deployment);
  const perCall = (part: Part): number => (after[part] - before[part]) / calls;
  return [
    { case: RATE, unit: "1/s", value: (1_000 * calls) / tookMs },
    { case: CPU_PER_CALL, unit: "µs", value: PARTS.reduce((sum, part) => sum + perCall(part), 0) },
    ...PARTS.map((part) => ({ case: `CPU per call, ${part}`, unit: "µs", value: perCall(part) })),
    ...(roots.length === 0
      ? []
      : [{ case: ROOT_SHARE, unit: "%", value: (100 * perCall("root")) / perCall("members") }]),
  ];
}

const PARTS = ["gateways", "root", "members", "server"] as const;
type Part = (typeof PARTS)[number];

/** Microseconds since each process started. */
async function cpuTimes({ roots, members, gateways, server }: Deployment): Promise<Readonly<Record<Part, number>>> {
  return {
    gateways: await cpuUs(gateways),
    root: await cpuUs(roots),
    members: await cpuUs(members),
    server: await serverCpuUs(server),
  };
}

async function cpuUs(programs: readonly Program[]): Promise<number> {
  const answers = await Promise.all(programs.map((program) => program.ask({ cpu: true } satisfies Question)));
  return (answers as readonly { readonly cpuUs: number }[]).reduce((sum, answer) => sum + answer.cpuUs, 0);
}

/** Linux reports CPU time in hundredths of a second. */
const TICK_US = 10_000;

/** Zero on a system without /proc. */
async function serverCpuUs({ pid }: NatsServer): Promise<number> {
  const stat = await readFile(`/proc/${pid}/stat`, "utf8").catch(() => null);
  if (stat === null) return 0;
  const [userTicks, systemTicks] = stat
    .slice(stat.lastIndexOf(")") + 2)
    .split(" ")
    .slice(11);
  return (Number(userTicks) + Number(systemTicks)) * TICK_US;
}
