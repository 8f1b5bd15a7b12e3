/** Rejects or warns of a declaration whose cron expression or time zone is easily misread. */
import { safeLine } from "../base/logging/safe-text.js";
import type { ScheduleSummary, ScheduleTiming } from "../../machines/schedules/requests.js";
import { InvalidOptionError } from "../base/errors.js";
import { WARNING_NAME } from "../base/mishaps.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../tree/node/node.js";
import { isAmbiguousZone, zoneWarning } from "./timetable/time-zones.js";
import { timetable } from "./timetable/timetable.js";

const WARNINGS_MAX = 100;

/**
 * Allows an ambiguous abbreviation only for a schedule that is stored with it, so that its program still starts.
 *
 * @throws InvalidOptionError
 */
export async function rejectAmbiguousZone(
  timing: ScheduleTiming,
  readStored: () => Promise<ScheduleSummary | null>,
): Promise<void> {
  if ("everyMs" in timing || !isAmbiguousZone(timing.timeZone)) return;
  const { timeZone } = timing;
  const stored = (await readStored())?.timing;
  if (stored !== undefined && "cron" in stored && stored.timeZone.toUpperCase() === timeZone.toUpperCase()) return;
  throw new InvalidOptionError("timeZone", timeZone, `an IANA time zone (${zoneWarning(timeZone)})`);
}

/** Gives each warning once, because a program may declare thousands of schedules with one timing. */
export class TimingWarnings {
  readonly #node: Endpoint;
  readonly #given = new Set<string>();

  constructor(node: Endpoint) {
    this.#node = node;
  }

  warn(schedule: string, timing: ScheduleTiming): void {
    const core = coreOf(this.#node);
    for (const warning of timetable.warnings(timing)) {
      if (this.#given.has(warning) || this.#given.size >= WARNINGS_MAX) continue;
      this.#given.add(warning);
      const message = `schedule ${schedule}: ${warning}`;
      core?.log.warn({ event: "schedule.ambiguous", path: this.#node.path, schedule }, message);
      if ((core?.options.logger ?? null) === null)
        process.emitWarning(safeLine(message), WARNING_NAME, "schedule.ambiguous");
    }
  }
}
