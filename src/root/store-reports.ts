/** Logs that the store is nearly full, and again when it begins to reject new workflow runs. */
import type { StoreNotice } from "../../machines/store/requests.js";
import { describeUsage, rejectsNewRuns, remedyForUsage } from "../../machines/store/usage.js";
import { RateLimit } from "../base/time/rate-limit.js";
import type { Push } from "../coordination/host/host-contract.js";
import { STORE } from "../coordination/host/store-pushes.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";

const WARNING_INTERVAL_MS = 3_600_000;

export class StoreReports {
  readonly #node: Node;
  readonly #repeats: RateLimit;

  constructor(node: Node) {
    this.#node = node;
    this.#repeats = new RateLimit(node.clock, WARNING_INTERVAL_MS);
  }

  take({ service, content }: Push): void {
    if (service !== STORE) return;
    const notice = content as StoreNotice;
    const usage = notice.type === "store.changed" ? notice.usage : undefined;
    if (usage === undefined || !this.#repeats.allows(rejectsNewRuns(usage) ? "rejecting" : "accepting")) return;
    coreOf(this.#node)?.log.warn(
      { event: "store.nearlyFull", path: this.#node.path, ...usage },
      `the store is ${describeUsage(usage)}: ${remedyForUsage(usage)}`,
    );
  }
}
