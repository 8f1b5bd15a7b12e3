/**
 * One seed: a program of durable work runs with a deploy and without one, and must end with the same books.
 *
 * The run without the deploy is the _oracle_. It has the new code from the start, unless that code must be rejected.
 */
import { seededRandom, SimulatedWorld } from "../../../src/testing/index.js";
import type { BrokenRule, SeedReport } from "../seed-worker.js";
import { Books } from "./books.js";
import { Fleet, type Replica } from "./fleet.js";
import { chosenLibrary, type Library } from "./library.js";
import { ACCOUNTS, drawProgram, LOAD_MS, type Program, START_MS } from "./program.js";
import { makeRequest } from "./requests.js";
import { bookStored, hasOpenOrders } from "./stored.js";
import { sleep } from "./work.js";

export interface UpgradeReport extends SeedReport {
  readonly journal: readonly string[];
}

/** For the last events and signals. */
const REST_MS = 4_000;
/** How soon after the deploy a new index must find every order. */
const INDEX_MS = 12_000;
const ORDERS_MAX_MS = 90_000;
const RUN_MAX_MS = 400_000;

export async function simulateUpgrade(seed: number): Promise<UpgradeReport> {
  return playUpgrade(await chosenLibrary(), drawProgram(seed));
}

export async function playUpgrade(api: Library, program: Program): Promise<UpgradeReport> {
  const oracle = await run(api, program, false);
  const { books, steps } = await run(api, program, true);
  const { seed, requests, replacements, ...setUp } = program;
  const ofOracle = oracle.books.broken.map((each): BrokenRule => ({ ...each, invariant: "oracle" }));
  const broken = [...ofOracle, ...books.broken, ...books.differencesFrom(oracle.books)];
  const verdicts = broken.map(({ invariant, what }) => `${invariant}: ${what}`);
  const { journal } = ofOracle.length > 0 ? oracle.books : books;
  return {
    seed,
    broken,
    journal: [JSON.stringify({ ...setUp, replacements }), ...journal, ...verdicts],
    steps: oracle.steps + steps,
    nodes: replacements.length + 1,
    calls: requests.length,
    handovers: replacements.length,
    recoveryMs: 0,
  };
}

/** Runs must not overlap, because each replaces `Math.random`, which is the source of ids and jitter. */
async function run(api: Library, program: Program, deploys: boolean): Promise<{ books: Books; steps: number }> {
  const { random } = Math;
  Math.random = seededRandom(program.seed);
  const world = new SimulatedWorld({ seed: program.seed });
  const books = new Books(world.clock);
  let isOver = false;
  void play(new Fleet(api, program, world, books), program, deploys)
    .catch((error: unknown) => books.breaks("answered", `the run failed: ${String(error)}`))
    .finally(() => (isOver = true));
  try {
    if (!(await world.until(() => isOver, { withinMs: RUN_MAX_MS }))) books.breaks("answered", "the run did not end");
    return { books, steps: world.clock.steps };
  } finally {
    Math.random = random;
  }
}

async function play(fleet: Fleet, program: Program, deploys: boolean): Promise<void> {
  await fleet.start(deploys || program.change === "rename" ? "none" : program.change);
  await createActors(fleet.web);
  const { clock, books, requests } = fleet.web;
  // Both runs begin their load at the same date, so that they have the same ticks.
  await sleep(clock, START_MS - clock.now());
  const made = program.requests.map((each) => sleep(clock, each.atMs).then(() => makeRequest(fleet, each)));
  const deployed = deploys ? sleep(clock, program.deployAtMs).then(() => fleet.deploy()) : null;
  await Promise.all([...made, deployed, sleep(clock, LOAD_MS)]);
  await Promise.all(fleet.serving.flatMap((each) => [...each.requests]));
  // Those requests may have made the web process wait for results.
  await Promise.all(requests);
  const worker = fleet.serving.at(-1) as Replica;
  const limitMs = clock.now() + ORDERS_MAX_MS;
  while (clock.now() < limitMs && (await hasOpenOrders(worker))) await sleep(clock, 1_000);
  await sleep(clock, program.change === "index" ? INDEX_MS : REST_MS);
  books.note("reading what is stored");
  await bookStored(worker);
}

async function createActors({ app, kinds, program }: Replica): Promise<void> {
  const screen = await app.live.of(kinds.screen).start("main");
  await screen.join("lobby");
  await Promise.all(ACCOUNTS.map((id) => app.actors.of(kinds.account).create(id)));
  if (program.hasExport) await app.actors.of(kinds.exporter).create("main");
}
