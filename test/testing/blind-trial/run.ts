// A blind trial of `testNode`: eight protocols with five planted bugs each. A model wrote it from the manual alone,
// without seeing the search. To keep it blind, never change a bug, a sample or a check so that the search finds more.
//
//   npm run build
//   npx tsx test/testing/blind-trial/run.ts proofs           shows each bug by a script, which the correct tree passes
//   npx tsx test/testing/blind-trial/run.ts bugs [SEEDS]     searches for each bug, by default with the seed 1
//   npx tsx test/testing/blind-trial/run.ts correct [SEEDS]  searches each correct tree, by default with 1,2,3,4,5
//
// SEEDS is a list such as 1,2,3. ONLY=lease or ONLY=lease.noFence selects runs, and PATHS=1 prints the failing paths.
// A failed proof or a false alarm makes the exit code 1. A missed bug does not.
// The proofs print a warning for each scripted crash, which NODE_NO_WARNINGS=1 hides.
import { createNode } from "fractal-tree";
import { type Here, NodeTestError, testNode } from "fractal-tree/testing";
import { checkout } from "./checkout.js";
import { irrigation } from "./irrigation.js";
import { jobs } from "./jobs.js";
import { lease } from "./lease.js";
import { paging } from "./paging.js";
import { prove } from "./proof.js";
import { type Protocol, TOP, Wiring } from "./protocol.js";
import { rollout } from "./rollout.js";
import { tickets } from "./tickets.js";
import { upload } from "./upload.js";

const PROTOCOLS: Record<string, Protocol> = { checkout, lease, rollout, upload, irrigation, jobs, tickets, paging };

const isSelected = ({ name }: { name: string }) => name.startsWith(process.env["ONLY"] ?? "");
const trees = Object.entries(PROTOCOLS).map(([name, protocol]) => ({ name, protocol }));
const bugs = trees
  .flatMap(({ name, protocol }) =>
    Object.entries(protocol.bugs).map(([id, bug]) => ({ name: `${name}.${id}`, protocol, id, bug })),
  )
  .filter(isSelected);

/** Returns the failure, if any, and the CPU time. */
async function search(protocol: Protocol, bug: string | undefined, seed: number) {
  const wiring = new Wiring();
  const tree = protocol.build(wiring, bug);
  const actors = [...wiring.actors.values()].map((actor) => ({
    kind: "live" in actor ? actor.live : actor.durable,
    id: actor.id,
    input: undefined,
  }));
  function create(here: Here) {
    protocol.reset();
    return createNode({ path: TOP, ...tree, ...here });
  }
  const before = process.cpuUsage();
  let failure: string | undefined;
  let model: unknown;
  try {
    const report = await testNode(create, {
      subtree: true,
      races: true,
      seed,
      outside: protocol.outside,
      events: protocol.samples.map((type) => ({ type })),
      ...(protocol !== irrigation && { invocations: { work: protocol.outcomes } }),
      ...(actors.length > 0 && { actors }),
      check: (_node, { view, views }) => protocol.check(view, views),
      eventually: (_node, { view, views }) => protocol.eventually(view, views),
    });
    model = report.model;
  } catch (error) {
    if (!(error instanceof NodeTestError)) throw error;
    failure = error.message;
  }
  const { user, system } = process.cpuUsage(before);
  return { failure, model, cpu: `${((user + system) / 1e6).toFixed(1)} s` };
}

async function runProofs(): Promise<void> {
  for (const { name, protocol, id, bug } of bugs) {
    const faulty = await prove(protocol, id, bug.proof);
    const correct = await prove(protocol, undefined, bug.proof);
    const isProven = faulty === bug.effect && correct === "kept";
    console.log(`${isProven ? "proven" : "NOT PROVEN"} ${name}: ${faulty} with the bug, ${correct} without`);
    if (!isProven) process.exitCode = 1;
  }
}

async function runBugs(seeds: number[]): Promise<void> {
  const counts = new Map<string, { found: number; runs: number }>();
  for (const seed of seeds) {
    for (const { name, protocol, id, bug } of bugs) {
      const { failure, cpu } = await search(protocol, id, seed);
      console.log(`${failure ? "found" : "MISSED"} ${name} (${bug.cause}, ${bug.effect}), seed ${seed}, ${cpu}`);
      if (failure && process.env["PATHS"]) console.log(failure);
      for (const kind of ["all", bug.cause, bug.effect]) {
        const { found, runs } = counts.get(kind) ?? { found: 0, runs: 0 };
        counts.set(kind, { found: found + (failure ? 1 : 0), runs: runs + 1 });
      }
    }
  }
  for (const [kind, { found, runs }] of counts) console.log(`${kind}: ${found} of ${runs}`);
}

async function runCorrect(seeds: number[]): Promise<void> {
  for (const seed of seeds) {
    for (const { name, protocol } of trees.filter(isSelected)) {
      const { failure, model, cpu } = await search(protocol, undefined, seed);
      console.log(`${failure ? "FAILED" : "passed"} ${name}, seed ${seed}, ${cpu}`, JSON.stringify(model) ?? "");
      if (!failure) continue;
      console.log(failure);
      process.exitCode = 1;
    }
  }
}

const [mode, list] = process.argv.slice(2);
const seeds = list?.split(",").map(Number);
if (mode === "proofs") await runProofs();
else if (mode === "bugs") await runBugs(seeds ?? [1]);
else if (mode === "correct") await runCorrect(seeds ?? [1, 2, 3, 4, 5]);
else throw new Error("usage: run.ts proofs|bugs|correct [SEEDS]");
