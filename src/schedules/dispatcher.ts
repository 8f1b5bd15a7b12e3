/** Starts the workflow runs of schedules in this process, for as long as its node lives. */
import { type DeliveryOutcome, type ScheduleNotice, SCHEDULES } from "../../machines/schedules/requests.js";
import { sleep } from "../base/async/sleep.js";
import { codeOf, shortened, surface, textOf } from "../base/mishaps.js";
import { onAbort } from "../base/shared-listeners.js";
import type { ServiceClient } from "../coordination/client/client.js";
import { createRun, decodeRun, discardRun, startRun, type WorkflowStarter } from "./runs.js";
import { ask, propose, proposeUnder } from "./schedules-host.js";

type Assigned = Extract<ScheduleNotice, { readonly type: "delivery.assigned" }>;

/** The pause before joining again after the root rejected it, in milliseconds. */
const REJOIN_MS = 5_000;

export class Dispatcher {
  readonly group: string;
  workflows: WorkflowStarter;
  readonly #client: ServiceClient;
  readonly #stopped = new AbortController();
  /** By schedule, the runs that this dispatcher has cancelled for a tick that still waits for their end. */
  readonly #replaced = new Map<string, Set<string>>();
  #joined: Promise<unknown> = Promise.resolve();
  #rejoin = (): void => {};
  #lastWarning = "";

  constructor(client: ServiceClient, workflows: WorkflowStarter, group: string) {
    this.#client = client;
    this.workflows = workflows;
    this.group = group;
    client.listen(SCHEDULES, (content) => {
      const notice = content as ScheduleNotice;
      if (notice.type === "dispatcher.dropped") this.#rejoin();
      else
        this.#deliver(notice).catch((error: unknown) =>
          this.#warn(error, `a tick of schedule ${notice.name} is delayed`),
        );
    });
    client.node.onStop("schedules", () => this.#stopped.abort());
    void client.node.ended.then(() => this.#stopped.abort());
    void this.#stayJoined();
  }

  /** Resolves when the latest attempt to join has ended. */
  get joined(): Promise<unknown> {
    return this.#joined;
  }

  async #stayJoined(): Promise<void> {
    const { signal } = this.#stopped;
    while (!signal.aborted) {
      const joining = this.#join();
      this.#joined = joining.catch(() => {});
      try {
        const { over } = await joining;
        await over;
      } catch (error) {
        if (codeOf(error) === "NODE_ENDED") return;
        if (codeOf(error) === "LEASE_LOST") continue;
        this.#warn(error, `${this.#client.node.path} cannot start scheduled workflows, and keeps trying`);
        await sleep(this.#client.node.clock, REJOIN_MS, signal);
      }
    }
  }

  /** `over` resolves when the lease is lost or the root has dropped this dispatcher. */
  async #join(): Promise<{ readonly over: Promise<void> }> {
    const lease = await this.#client.lease();
    const release = lease.keep();
    const over = new Promise<void>((resolve) => {
      const forget = onAbort(lease.signal, () => end());
      const end = (): void => {
        forget();
        release();
        resolve();
      };
      this.#rejoin = end;
    });
    try {
      await proposeUnder(lease, { type: "dispatcher.join", group: this.group });
      lease.signal.throwIfAborted();
      return { over };
    } catch (error) {
      this.#rejoin();
      throw error;
    }
  }

  async #deliver(assigned: Assigned): Promise<void> {
    const { name, token, work } = assigned;
    const outcome = await this.#attempt(assigned).catch((error: unknown): DeliveryOutcome => {
      this.#warn(error, `schedule ${name} could not start its workflow`);
      return { type: "failed", error: shortened(textOf(error)) };
    });
    // The end of this node's lease hands the delivery to another process.
    if (outcome === null || (outcome.type === "failed" && this.#stopped.signal.aborted)) return;
    const report = { type: "delivery.report", name, token, tick: work.tick, outcome } as const;
    const { isObsolete } = await propose<"delivery.noted">(this.#client, report);
    if (isObsolete && work.phase === "create") await discardRun(this.workflows, work.tick.id);
  }

  /** Null if the root has taken the delivery back. */
  async #attempt({ name, token, work }: Assigned): Promise<DeliveryOutcome | null> {
    if (work.phase === "start") return startRun(this.workflows, name, work);
    const { run } = await ask<"delivery.run">(this.#client, { type: "delivery.read", name, token });
    if (run === null) return null;
    const replaced = this.#replaced.get(name) ?? new Set<string>();
    this.#replaced.delete(name);
    const outcome = await createRun(this.workflows, name, work, decodeRun(run), replaced);
    if (outcome.type === "busy" && replaced.size > 0) this.#replaced.set(name, replaced);
    return outcome;
  }

  /** A failure that repeats is reported once. */
  #warn(error: unknown, what: string): void {
    if (this.#stopped.signal.aborted || codeOf(error) === "NODE_ENDED" || this.#lastWarning === textOf(error)) return;
    this.#lastWarning = textOf(error);
    surface(error, what);
  }
}
