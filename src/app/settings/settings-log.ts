/** Writes the log lines of a replica about the application's settings. */
import { describeDisagreement } from "../../../machines/settings/health.js";
import type { SettingValues } from "../../../machines/settings/requests.js";
import { isSameData, textOfData } from "../../../machines/state/plain-data.js";
import { textOf, toError } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { settingsHealth } from "../../coordination/client/job-health.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { usesSetting } from "./setting-values.js";

/** How long a rolling deploy may take, in milliseconds. */
const DEPLOY_MS = 600_000;

export class SettingsLog {
  readonly #node: Node;
  readonly #options: ResolvedAppOptions;
  #lastProblem = "";

  constructor(node: Node, options: ResolvedAppOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Logs each disagreement. A rolling deploy has some, so only those that outlast it are warnings. */
  async report(): Promise<void> {
    if ((await this.#logDisagreements("info")) === 0) return;
    const { clock } = this.#options;
    const warn = (): void => void this.#logDisagreements("warn").catch(() => {});
    const timer = clock.setTimeout(warn, DEPLOY_MS);
    void this.#node.ended.then(() => clock.clearTimeout(timer));
  }

  /** Resolves with their number. */
  async #logDisagreements(level: "info" | "warn"): Promise<number> {
    const { name: app, logger } = this.#options;
    const { disagreements = [] } = (await settingsHealth(this.#node)) ?? {};
    for (const disagreement of disagreements) {
      const { setting, given, winner } = disagreement;
      const text = describeDisagreement(disagreement);
      if (level === "info") logger.info({ event: "app.settingsDiffer", app, setting, given, winner }, text);
      else logger.warn({ event: "app.settingsDiffer", app, setting, given, winner }, text);
    }
    return disagreements.length;
  }

  changed(before: SettingValues, after: SettingValues): void {
    const { name: app, logger } = this.#options;
    for (const setting of Object.keys({ ...before, ...after })) {
      const applied = after[setting];
      if (isSameData(before[setting], applied) || !usesSetting(this.#options, setting)) continue;
      const value = applied === undefined ? "its default" : textOfData(applied);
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
