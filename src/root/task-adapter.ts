/** Connects the task queue to the root's host: its backlog, checkpoints, chained batches, attachments and warnings. */
import { RETENTION_ALARMS } from "../../machines/settings/lenient-limits.js";
import type { Tables } from "../../machines/state/log-machine.js";
import { prepareBatch } from "../../machines/tasks/chained-batches.js";
import { DECLARED_ALARM } from "../../machines/tasks/limits/limit-changes.js";
import type { TaskAnswer, TaskNotice, TaskRequest } from "../../machines/tasks/requests.js";
import type { Asked, Gone, Outcome, Proposal, Push } from "../coordination/host/host-contract.js";
import type { HostDecisions, ServiceAlarm, With } from "../coordination/host/host-decisions.js";
import type { Decide } from "../log/decisions.js";
import type { Term } from "../log/term.js";
import { Feeder } from "../tasks/backlog/feeder.js";
import { assertEmptyBacklog } from "../tasks/backlog/missing-backlog.js";
import { backlogReports } from "../tasks/backlog/reports.js";
import type { BacklogParts } from "../tasks/backlog/table.js";
import { TASKS } from "../tasks/client/board-line.js";
import { isCheckpointRequest } from "../tasks/checkpoints/requests.js";
import type { Node } from "../node-api/node.js";
import { decodePayload } from "../tree/protocol/payloads/payload.js";
import { QueueMonitor } from "./queue-monitor.js";
import { RootCheckpoints } from "./root-checkpoints.js";
import type { RootSettings } from "./root-settings.js";
import type { AttachmentBudget, ProposalDecision, ServiceAdapter } from "./service-adapter.js";
import { TaskAttachments } from "./task-attachments.js";

export interface TaskAdapterPort {
  readonly node: Node;
  readonly term: Term;
  readonly backlog?: BacklogParts | undefined;
  readonly ignoreBacklog?: boolean;
  readonly settings?: RootSettings | undefined;
  readonly decisions: HostDecisions;
  /** Decides at once, and resolves when the decision counts. */
  readonly decide: <Result>(decide: Decide<With<Result>>) => Promise<Result>;
  /** Reads from any service, as the root itself. */
  readonly read: (asked: Asked) => Promise<Outcome>;
  /** Writes to any service, as the root itself. */
  readonly write: (asked: Asked) => Promise<Outcome>;
  readonly isRepeatable: (code: string) => boolean;
  ringNow(alarm: ServiceAlarm): void;
  /** Rings an alarm that is not set. */
  trigger(service: string, key: string): void;
}

export class TaskAdapter implements ServiceAdapter {
  readonly #port: TaskAdapterPort;
  readonly #queue: QueueMonitor;
  readonly #feeder: Feeder | null;
  readonly #checkpoints: RootCheckpoints;

  constructor(port: TaskAdapterPort) {
    const { node, term, backlog, decisions, read, write, isRepeatable } = port;
    this.#port = port;
    const health = decisions.ask({ service: TASKS, request: { type: "task.health" } }, node.path);
    this.#queue = new QueueMonitor(node, () => term.decide(health));
    this.#feeder = backlog === undefined ? null : feederOf(port, backlog);
    this.#checkpoints = new RootCheckpoints({ node, inBacklog: backlog?.checkpoints, read, write, isRepeatable });
  }

  checkLog(tables: Tables): void {
    const { term, backlog, ignoreBacklog } = this.#port;
    if (backlog === undefined && ignoreBacklog !== true) assertEmptyBacklog(term.log, tables);
  }

  open(): Promise<void> | undefined {
    this.#port.backlog?.onLead?.();
    return this.#feeder?.open();
  }

  finish(signal: AbortSignal): Promise<void> | undefined {
    return this.#feeder?.finish(signal);
  }

  close(): void {
    this.#queue.close();
    this.#checkpoints.close();
    this.#feeder?.close();
  }

  read({ request }: Asked, decision: Decide<Outcome>): Promise<Outcome> {
    const { term } = this.#port;
    if (isCheckpointRequest(request)) return this.#checkpoints.answer(request);
    if (this.#feeder === null) return term.decide(decision);
    return this.#feeder.withRows(request as TaskRequest, "", (withRows) => term.decide(withRows(decision)));
  }

  propose(lease: string, [number, , bytes]: Proposal, decision: ProposalDecision): Promise<Outcome | Gone> {
    const { decide } = this.#port;
    if (this.#feeder === null)
      return decide(decision((tables) => prepareBatch(tables, lease, decodePayload(bytes, "request"))));
    const request = decodePayload(bytes, "request") as TaskRequest;
    const propose = decision((tables) => prepareBatch(tables, lease, request));
    return this.#feeder.withRows(request, lease, (withRows) => decide(withRows(propose)), number);
  }

  attachToNotice(notice: unknown, budget: AttachmentBudget): unknown {
    return new TaskAttachments(budget).toNotice(notice as TaskNotice);
  }

  attachToAnswer(answer: unknown, request: Uint8Array, budget: AttachmentBudget): unknown {
    return new TaskAttachments(budget).toAnswer(answer as TaskAnswer, request);
  }

  take(notice: Push): void {
    this.#feeder?.take(notice);
  }

  changed(): void {
    this.#queue.changed();
    this.#checkpoints.changed();
    this.#feeder?.changed();
  }

  /** The alarms of retention were set by the earlier values, and may be too late for the new ones. */
  settingsChanged(): void {
    for (const key of RETENTION_ALARMS) this.#port.ringNow({ service: TASKS, key, afterMs: 0 });
    this.#port.trigger(TASKS, DECLARED_ALARM);
  }

  /** The lease's workers keep their tasks, and get no new ones until they answer. */
  suspect(lease: string): Promise<unknown> {
    return this.#port.decide(this.#port.decisions.doubtIn(TASKS, lease));
  }
}

function feederOf(port: TaskAdapterPort, { table, recordLimits }: BacklogParts): Feeder {
  const { node, term, decisions, decide, settings } = port;
  return new Feeder({
    clock: node.clock,
    log: term.log,
    term: term.number,
    table,
    recordLimits,
    decisions,
    decide,
    declared: (type) => settings?.declared(type),
    ...backlogReports(node),
  });
}
