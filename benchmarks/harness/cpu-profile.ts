/** Profiles a part of this process's life. `--cpu-prof` would include the start, and writes nothing after a kill. */
import { mkdir, writeFile } from "node:fs/promises";
import { Session } from "node:inspector/promises";
import { dirname } from "node:path";

/** A mostly idle process needs more samples than V8 takes by default. */
const SAMPLE_EVERY_MICROS = 250;

export class CpuProfiler {
  readonly #session = new Session();

  async start(): Promise<void> {
    this.#session.connect();
    await this.#session.post("Profiler.enable");
    await this.#session.post("Profiler.setSamplingInterval", { interval: SAMPLE_EVERY_MICROS });
    await this.#session.post("Profiler.start");
  }

  /** Stops, and writes the profile in the format of `--cpu-prof`. */
  async save(file: string): Promise<void> {
    const { profile } = await this.#session.post("Profiler.stop");
    this.#session.disconnect();
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, JSON.stringify(profile));
  }
}
