/** The measured durations of the test files, which divide the gate into suites and put long files first. */
import { readFileSync, writeFileSync } from "node:fs";
import { BaseSequencer, type Reporter, type TestModule, type TestSpecification } from "vitest/node";
import { relative } from "node:path";
import { withSlashes } from "./platform.js";

/** Seconds by file, including the time to load the file. */
export type Durations = Readonly<Record<string, number>>;

export const DURATIONS_FILE = new URL("durations.json", import.meta.url);

export function readDurations(file: URL | string = DURATIONS_FILE): Durations {
  return JSON.parse(readFileSync(file, "utf8")) as Durations;
}

/** Writes the durations of the files that have passed. */
export function durationsReporter(outputFile: string): Reporter {
  return {
    onTestRunEnd(modules) {
      const passed = modules.filter((module) => module.state() === "passed");
      const entries = passed.map((module) => [module.relativeModuleId, secondsOf(module)]);
      writeFileSync(outputFile, JSON.stringify(Object.fromEntries(entries)));
    },
  };
}

function secondsOf(module: TestModule): number {
  const { setupDuration, collectDuration, duration } = module.diagnostic();
  return Math.round((setupDuration + collectDuration + duration) / 100) / 10;
}

/** Starts each project's longest files first, so that none of them runs alone at the end. */
export class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const durations = readDurations();
    const seconds = ({ moduleId }: TestSpecification): number =>
      durations[withSlashes(relative(this.ctx.config.root, moduleId))] ?? 0;
    // oxlint-disable-next-line unicorn/no-array-sort -- a sequencer is no array
    const sorted = await super.sort(files);
    const projects = [...new Set(sorted.map(({ project }) => project))];
    return sorted.toSorted(
      (a, b) => projects.indexOf(a.project) - projects.indexOf(b.project) || seconds(b) - seconds(a),
    );
  }
}
