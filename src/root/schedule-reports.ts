/** Turns the reports of the schedules machine into log lines and samples, once their decision counts. */
import { describeDrop } from "../../machines/schedules/health.js";
import { type ScheduleReport, SCHEDULES, type TickRecord } from "../../machines/schedules/requests.js";
import type { NodeCore } from "../tree/node/core/core.js";
import { coreOf } from "../tree/node/core/endpoint-core.js";
import type { Node } from "../node-api/node.js";
import type { Push } from "../coordination/host/host-contract.js";
import { LogLimiter } from "../coordination/host/log-limiter.js";

export class ScheduleReports {
  readonly #core: NodeCore | undefined;
  readonly #drops: LogLimiter;
  readonly #blocks: LogLimiter;

  constructor(node: Node) {
    this.#core = coreOf(node);
    this.#drops = new LogLimiter(node.clock);
    this.#blocks = new LogLimiter(node.clock);
  }

  take({ service, content }: Push): void {
    if (service !== SCHEDULES || this.#core === undefined) return;
    const report = content as ScheduleReport;
    if (report.type === "tick.recorded") this.#recorded(this.#core, report.name, report.record);
    else this.#blocked(this.#core, report.name, report.problem);
  }

  #recorded({ log, path, options }: NodeCore, schedule: string, record: TickRecord): void {
    const { id, outcome } = record;
    options.telemetry?.sample({ kind: "scheduleTick", name: schedule, path, detail: outcome, value: 1 });
    const reason = describeDrop(record);
    const suppressed = reason === "" ? null : this.#drops.admit(schedule);
    if (suppressed === null) return;
    log.warn({ event: "schedule.dropped", path, schedule, id, outcome, suppressed }, `schedule ${schedule}: ${reason}`);
  }

  #blocked({ log, path }: NodeCore, schedule: string, reason: string): void {
    const suppressed = this.#blocks.admit(schedule);
    if (suppressed === null) return;
    log.warn({ event: "schedule.blocked", path, schedule, suppressed }, `schedule ${schedule} is blocked: ${reason}`);
  }
}
