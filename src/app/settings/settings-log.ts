/** Writes the log lines of a replica about the application's settings. */
import { describeDisagreement } from "../../../machines/settings/health.js";
import type { SettingValues } from "../../../machines/settings/requests.js";
import { isSameData, textOfData } from "../../../machines/state/plain-data.js";
import { textOf, toError } from "../../base/mishaps.js";
import type { Node } from "../../node-api/node.js";
import { settingsHealth } from "../../coordination/client/job-health.js";
import type { ResolvedAppOptions } from "../options/options.js";
import { usesSetting } from "./setting-values.js";

export class SettingsLog {
  readonly #node: Node;
  readonly #options: ResolvedAppOptions;
  #lastProblem = "";

  constructor(node: Node, options: ResolvedAppOptions) {
    this.#node = node;
    this.#options = options;
  }

  /** Warns of each disagreement. */
  async report(): Promise<void> {
    const { name: app, logger } = this.#options;
    const { disagreements = [] } = (await settingsHealth(this.#node)) ?? {};
    for (const disagreement of disagreements) {
      const { setting, given, winner } = disagreement;
      logger.warn({ event: "app.settingsDiffer", app, setting, given, winner }, describeDisagreement(disagreement));
    }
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
