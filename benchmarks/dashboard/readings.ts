/** What the screens of a large board and of a large run cost the process that reads them and hosts the services. */
import { setTimeout as sleep } from "node:timers/promises";
import { createNode, memoryLog, memoryTransport, type Node } from "../../src/index.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { hosting, tasks } from "../../src/services.js";
import { workflows } from "../../src/workflows.js";
import type { Bench, Reading } from "../harness/bench.js";

/** One a second, for as long as the costliest answer is kept. */
const LOOKS = 10;

export const readings: Bench = {
  name: "readings",
  question: "What does it cost to look at a board of 100,000 tasks, or at a run of 10,000 mapped steps?",
  runs: 1,
  warmUps: 0,
  long: { runs: 3 },
  smokeOperations: 20,
  baseline: null,
  goals: {},
  chart: ["CPU while somebody looks"],
  notes: [
    "The root reads for itself, once a second, all that the screen shows. The board's screen lists the dead tasks besides.",
  ],
  async stage({ length, operations }, measure) {
    await using root = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
    await root.start();
    await fill(root, operations ?? 100_000);
    const observer = new Observer(root);
    const board = () => [
      ...(["board", "queues", "blockers", "workers", "tasks"] as const).map((name) => observer.read(name, {})),
      observer.read("tasks", { state: "dead" }),
    ];
    const run = () => [observer.read("run", { id: "large", step: "work" }, { payloads: true })];
    await measure(
      Object.entries({ board, run }).map(([variant, screen]) => ({
        variant,
        measure: () => look(screen, length === "smoke" ? 1 : 1_000),
      })),
    );
  },
};

async function fill(root: Node, size: number): Promise<void> {
  const over = Array.from({ length: Math.ceil(size / 10) }, (_, place) => place);
  await using flows = workflows(root, { executors: { work: ({ input }) => input } });
  await flows.run([{ id: "work", map: { over } }], { id: "large" });
  for (let kind = 0; kind < 10; kind++) await Promise.all(over.map(() => tasks(root).create({ type: `type-${kind}` })));
}

async function look(screen: () => readonly Promise<unknown>[], intervalMs: number): Promise<readonly Reading[]> {
  await sleep(intervalMs); // for the garbage of what came before
  const [cpu, startMs] = [process.cpuUsage(), performance.now()];
  const bytes = JSON.stringify(await Promise.all(screen())).length;
  const firstMs = performance.now() - startMs;
  for (let turn = 1; turn < LOOKS; turn++) await sleep(intervalMs).then(() => Promise.all(screen()));
  await sleep(intervalMs);
  const { user, system } = process.cpuUsage(cpu);
  return [
    { case: "first answer", unit: "ms", value: firstMs },
    { case: "answer", unit: "kB", value: bytes / 1_000 },
    {
      case: "CPU while somebody looks",
      unit: "% of a core",
      value: (user + system) / 10 / (performance.now() - startMs),
    },
  ];
}
