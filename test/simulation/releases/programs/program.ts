/**
 * A _program_ is plain data that describes an application, its load and its conditions. It follows from the seed alone,
 * so every build gets the same one, and runs it through the public API.
 */
import { seededRandom } from "fractal-tree/testing";
import { Dice } from "../../fleet/dice.js";
import type { Build } from "../builds.js";
import { Deployment } from "../deployment.js";
import type { Measures } from "../measures.js";
import { type ActorsProgram, drawActors, runActors } from "./actors.js";
import { type CallsProgram, drawCalls, runCalls } from "./calls.js";
import { drawLists, type ListsProgram, runLists } from "./lists.js";
import { drawLocks, type LocksProgram, runLocks } from "./locks.js";
import { drawMachines, type MachinesProgram, runMachines } from "./machines.js";
import { drawRestarts, type RestartsProgram, runRestarts } from "./restarts.js";
import { drawRetries, type RetriesProgram, runRetries } from "./retries.js";
import { runSites } from "./site-run.js";
import { drawSites, type SitesProgram } from "./sites.js";
import { drawStops, runStops, type StopsProgram } from "./stops.js";
import { drawWork, runWork, type WorkProgram } from "./work.js";

export type Program =
  | CallsProgram
  | ActorsProgram
  | WorkProgram
  | StopsProgram
  | RestartsProgram
  | MachinesProgram
  | RetriesProgram
  | LocksProgram
  | ListsProgram
  | SitesProgram;

/** Programs that put a part of the library under load, and mostly count what gets done. */
const UNDER_LOAD = [drawCalls, drawActors, drawWork, drawStops] as const;
/** Small programs that look at content, order and delay. */
const IN_DETAIL = [drawRestarts, drawMachines, drawRetries, drawLocks] as const;

/**
 * Draws one program of each group, a `sites` program, and a `lists` program for an even seed. The kinds take turns, so any
 * four seeds in a row have a program of each kind.
 */
export function drawPrograms(seed: number): Program[] {
  const programs = [UNDER_LOAD, IN_DETAIL].map((group) => (group[seed % group.length] ?? group[0])(new Dice(seed)));
  const lists = seed % 2 === 0 ? [drawLists(new Dice(seed))] : [];
  return [...programs, drawSites(new Dice(seed)), ...lists];
}

/** Runs must not overlap, because each replaces `Math.random`, which is the source of some ids and jitter. */
export async function runProgram(build: Build, program: Program, timing: number): Promise<Measures> {
  const { random } = Math;
  Math.random = seededRandom(timing);
  try {
    return await run(new Deployment(build.api, timing), program);
  } finally {
    Math.random = random;
  }
}

function run(deployment: Deployment, program: Program): Promise<Measures> {
  switch (program.kind) {
    case "calls":
      return runCalls(deployment, program);
    case "actors":
      return runActors(deployment, program);
    case "work":
      return runWork(deployment, program);
    case "restarts":
      return runRestarts(deployment, program);
    case "machines":
      return runMachines(deployment, program);
    case "lists":
      return runLists(deployment, program);
    case "sites":
      return runSites(deployment, program);
    case "retries":
      return runRetries(deployment, program);
    case "locks":
      return runLocks(deployment, program);
    default:
      return runStops(deployment, program);
  }
}
