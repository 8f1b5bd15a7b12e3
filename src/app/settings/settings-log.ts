/** Writes the log lines of a replica about the application's settings. */
import { describeDisagreement } from "../../../machines/settings/health.js";
import type { SettingsHealth, SettingValues } from "../../../machines/settings/requests.js";
import { isSameData, textOfData } from "../../../machines/state/plain-data.js";
import { textOf, toError } from "../../base/mishaps.js";
import type { Node } from "../../tree/node/node.js";
import { settingsHealth } from "../../coordination/client/job-health.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { usesSetting } from "./setting-values.js";

export class SettingsLog {
  readonly #node: Node;
  readonly #options: ResolvedAppOptions;
  /** The leftover values that were named, by setting. */
  readonly #kept = new Map<string, string>();
  #lastProblem = "";
  #namedSchedules = "";

  constructor(node: Node, options: ResolvedAppOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Warns of each disagreement, and of values that apply although no running replica gives them. */
  async report(): Promise<void> {
    const { name: app, logger } = this.#options;
    const { disagreements = [], settings = [], leftoverSchedules } = (await settingsHealth(this.#node)) ?? {};
    for (const disagreement of disagreements) {
      const { setting, given, winner } = disagreement;
      logger.warn({ event: "app.settingsDiffer", app, setting, given, winner }, describeDisagreement(disagreement));
    }
    this.#warnOfKept(settings);
    this.#warnOfSchedules(leftoverSchedules);
  }

  /** Warns of the values that a replica has left behind. Without an answer of the root, `doctor` still names them. */
  async reportKept(): Promise<void> {
    const health = await settingsHealth(this.#node).catch(() => null);
    if (health !== null) this.#warnOfKept(health.settings);
  }

  /** As `reportKept`, for schedules. */
  async reportKeptSchedules(): Promise<void> {
    const health = await settingsHealth(this.#node).catch(() => null);
    this.#warnOfSchedules(health?.leftoverSchedules);
  }

  /** A replica with the option `schedules` has compared the stored ones with its own list. */
  #warnOfSchedules(leftovers: SettingsHealth["leftoverSchedules"]): void {
    if (leftovers === undefined || this.#options.schedules !== undefined) return;
    const { names, count } = leftovers;
    if (this.#namedSchedules === names.join()) return;
    this.#namedSchedules = names.join();
    warnOfUnlistedSchedules(this.#options, names, count);
  }

  #warnOfKept(settings: SettingsHealth["settings"]): void {
    const { name: app, logger } = this.#options;
    for (const { setting, value, givenBy } of settings) {
      if (givenBy > 0 || !usesSetting(this.#options, setting) || this.#kept.get(setting) === value) continue;
      this.#kept.set(setting, value);
      logger.warn(
        { event: "app.settingKept", app, setting, value },
        `no running replica gives ${setting}, so it keeps its recorded value ${value}; to return to the default, give the default`,
      );
    }
  }

  changed(before: SettingValues, after: SettingValues): void {
    const { name: app, logger } = this.#options;
    for (const [setting, applied] of Object.entries(after)) {
      if (isSameData(before[setting], applied) || !usesSetting(this.#options, setting)) continue;
      const value = textOfData(applied);
      logger.info({ event: "app.settingApplied", app, setting, value }, `the application's ${setting} is ${value}`);
    }
  }

  /** A failure that repeats is logged once. */
  delayed(error: unknown): void {
    const { name: app, logger } = this.#options;
    if (this.#lastProblem === textOf(error)) return;
    this.#lastProblem = textOf(error);
    logger.warn(
      { event: "app.settingsDelayed", app, err: toError(error) },
      `this replica cannot give its settings to the root, and keeps trying: ${this.#lastProblem}`,
    );
  }
}

export function warnOfUnlistedSchedules(
  { name: app, logger }: Pick<ResolvedAppOptions, "name" | "logger">,
  names: readonly string[],
  count: number,
): void {
  logger.warn(
    { event: "app.unlistedSchedules", app, names, count },
    `${app} does not list these schedules, but they still fire unless paused: ${names.join(", ")}; "fractal-tree schedule remove NAME" removes one`,
  );
}
