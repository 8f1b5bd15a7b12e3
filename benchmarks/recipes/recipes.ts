/** Two recipes of the manual, each against the plain way: several items in one task, and corked sockets. */
import { startServer } from "../app/server.js";
import type { Bench, BenchOptions, Measure } from "../harness/bench.js";
import { measureCorking } from "../live/broadcasts.js";
import { measureBatches } from "./batches.js";

const PARTS = ["batches", "corking"] as const;
const FULL_CHAT = { rooms: 20, broadcasts: 250, fullLoadMs: 1_000 };
const SMOKE_CHAT = { rooms: 1, broadcasts: 2, fullLoadMs: 50 };
const ITEMS = 20_000;

export const recipes: Bench = {
  name: "recipes",
  question: "What do several items in one task, and corked sockets, gain?",
  runs: 5,
  warmUps: 1,
  smokeOperations: 20,
  baseline: "plain",
  parts: PARTS,
  notes: ["--operations sets the number of items."],
  stage: measureAll,
};

async function measureAll(options: BenchOptions, measure: Measure): Promise<void> {
  const wants = (part: (typeof PARTS)[number]): boolean => (options.part ?? part) === part;
  const chat = options.length === "smoke" ? SMOKE_CHAT : FULL_CHAT;
  await using postgres = await startServer();
  if (wants("batches")) await measureBatches(measure, postgres, options.operations ?? ITEMS);
  if (wants("corking")) await measureCorking(measure, postgres.connectionString, chat);
}
