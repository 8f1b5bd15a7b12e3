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
import { drawStops, runStops, type StopsProgram } from "./stops.js";
import { drawWork, runWork, type WorkProgram } from "./work.js";

export type Program = CallsProgram | ActorsProgram | WorkProgram | StopsProgram;

const GENERATORS = [drawCalls, drawActors, drawWork, drawStops] as const;

/** The kinds take turns, so any four seeds in a row have one program of each. */
export function drawProgram(seed: number): Program {
  const draw = GENERATORS[seed % GENERATORS.length] ?? drawCalls;
  return draw(new Dice(seed));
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
    default:
      return runStops(deployment, program);
  }
}
