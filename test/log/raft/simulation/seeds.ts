/** What a seed runs. Parts are loaded when they are needed: most known bugs are found before that. */
import { CoreRun, type RunResult } from "./core-run.js";

export type Part = "core" | "engine" | "services" | "restores";

/** The whole engine costs ten times as much as the core, and the services on it fifty times. */
export function partOf(seed: number): Part {
  if (seed % 100 === 0) return "services";
  if (seed % 50 === 25) return "restores";
  return seed % 10 === 0 ? "engine" : "core";
}

export async function runSeed(seed: number, part = partOf(seed)): Promise<RunResult> {
  if (part === "core") return new CoreRun(seed).run();
  if (part === "restores") return new (await import("./restores-run.js")).RestoresRun(seed).run();
  const { EngineRun } = await import("./engine-run.js");
  const Workload =
    part === "engine" ? (await import("./holders.js")).Holders : (await import("./services.js")).Services;
  return new EngineRun(seed, (run) => new Workload(run)).run();
}
