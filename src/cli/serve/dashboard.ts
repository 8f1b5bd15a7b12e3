/** The dashboard of `fractal-tree serve`. It looks through the root, so a standby has none; the token lasts as long as the process. */
import type { IncomingMessage, ServerResponse } from "node:http";
import { dashboard, type Dashboard, type DashboardOptions } from "../../dashboard.js";
import { Admission } from "../../operations/dashboard/admission.js";
import { type Guard, Refusal } from "../../operations/dashboard/guard.js";
import { sendError } from "../../operations/dashboard/http.js";
import type { Node } from "../../index.js";
import { flag } from "../../base/option-checks.js";
import type { ServeConfig } from "./config.js";

export class RootDashboard {
  readonly isEnabled: boolean;
  readonly #options: DashboardOptions;
  readonly #admission: Admission;
  #board: Dashboard | null = null;

  /** @throws InvalidOptionError */
  constructor({ enabled, ...options }: ServeConfig["dashboard"]) {
    this.isEnabled = flag("dashboard.enabled", enabled);
    this.#options = options;
    this.#admission = new Admission(options);
  }

  get guard(): Guard {
    return this.#admission.guard;
  }

  /** A token that was configured stays out of the log. */
  link(url: string): string {
    return this.#options.token === undefined ? this.#admission.link(url) : url;
  }

  /** Until the root ends. */
  async show(root: Node): Promise<void> {
    using board = dashboard(root, { ...this.#options, token: this.guard.token });
    this.#board = board;
    await root.ended;
    this.#board = null;
  }

  answer(request: IncomingMessage, response: ServerResponse): void {
    const why = "this process stands by; open the dashboard of the leader, or run fractal-tree dashboard";
    if (this.#board === null) sendError(response, new Refusal(503, why));
    else this.#board(request, response);
  }
}
