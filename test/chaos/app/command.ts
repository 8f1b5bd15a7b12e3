/** `npm run chaos -- --app`: runs seeds one after another, or judges saved journals again, and prints the verdicts. */
import { rm } from "node:fs/promises";
import { resolve } from "node:path";
import { compilePrograms } from "../../support/programs.js";
import { readJournals } from "../process-journal.js";
import { judge, type Judgement, unexercisedIn } from "./judge.js";
import type { AppEvent } from "./records.js";
import { toText } from "./report.js";
import { type AppChaosOptions, runAppChaos } from "./run.js";

export interface AppCommand extends Omit<AppChaosOptions, "programs"> {
  /** How many seeds run, counting up from `seed`. */
  readonly seeds: number;
  /** The folder of the built package that the replicas use. @default this checkout */
  readonly library: string | undefined;
  /** Keeps the journals although every rule held. */
  readonly keeps: boolean;
  readonly json: boolean;
}

/** From this length of all seeds' faults on, a promise that was never exercised fails the run. */
const FULL_RUN_MS = 5 * 60_000;

/** Resolves with whether every promise held. */
export async function runSeeds(command: AppCommand): Promise<boolean> {
  const { seeds, library, keeps, json, tell } = command;
  await using programs = await compilePrograms(library && resolve(library));
  const judgements: Judgement[] = [];
  for (let seed = command.seed; seed < command.seed + seeds; seed++) {
    const folder = await runAppChaos({ ...command, seed, programs: programs.folder });
    const judgement = printJudgement(folder, json);
    judgements.push(judgement);
    if (keeps || !isClean(judgement)) tell(`the journals are in ${folder}`);
    else await rm(folder, { recursive: true });
  }
  const idle = unexercisedIn(judgements);
  if (idle.length > 0) tell(`no seed has exercised these promises: ${idle.join(", ")}`);
  return judgements.every(isClean) && (idle.length === 0 || seeds * command.forMs < FULL_RUN_MS);
}

export function printJudgement(folder: string, json: boolean): Judgement {
  const judgement = judge(readJournals<AppEvent>(folder));
  console.log(json ? JSON.stringify({ ok: isClean(judgement), ...judgement }) : toText(judgement));
  return judgement;
}

export function isClean({ verdicts }: Judgement): boolean {
  return verdicts.every(({ violations }) => violations.length === 0);
}
