/** A node's line to the machine of the workstreams: typed requests, and notices for whoever listens. */
import type { AnswerTo, FieldsOf, RequestType, WorkstreamNotice } from "../../machines/workstreams/requests.js";
import { codeOf, propertyOf, surface } from "../base/mishaps.js";
import type { Endpoint } from "../node-api/node.js";
import { answerOf } from "../coordination/client/answers.js";
import { clientOf, type ServiceClient, waitOf } from "../coordination/client/client.js";
import type { UsedLease } from "../coordination/client/used-lease.js";
import { Bell, type WorkstreamWaitOptions } from "./waiting.js";
import { asLongWait } from "../base/user-context.js";
import { unlessAborted } from "../base/async/abort.js";

const SERVICE = "workstreams";

/** Aborts when the caller stops waiting. Undefined if it waits without a limit. */
export type Until = AbortSignal | undefined;

/** @throws RequestRefusedError, LeaseLostError, NotHostedError */
export async function propose<Type extends RequestType>(
  lease: UsedLease,
  type: Type,
  fields: FieldsOf<Type> & object,
  until?: Until,
): Promise<AnswerTo<Type>> {
  until?.throwIfAborted();
  return answerOf(await lease.propose({ service: SERVICE, request: { ...fields, type } }, { until })) as AnswerTo<Type>;
}

export type Within = <Value>(
  wait: WorkstreamWaitOptions | undefined,
  work: (until?: Until) => Promise<Value>,
) => Promise<Value>;

export class Line {
  readonly node: Endpoint;
  readonly client: ServiceClient;
  readonly #listeners = new Set<(notice: WorkstreamNotice) => void>();

  constructor(node: Endpoint) {
    this.node = node;
    this.client = clientOf(node);
    this.client.listen(SERVICE, (notice) =>
      this.#listeners.forEach((listener) => listener(notice as WorkstreamNotice)),
    );
  }

  listen(listener: (notice: WorkstreamNotice) => void): Disposable {
    this.#listeners.add(listener);
    return { [Symbol.dispose]: () => void this.#listeners.delete(listener) };
  }

  /** Bounds a call by the user's `{ timeoutMs, signal }`. @throws InvalidOptionError, WaitTimeoutError */
  readonly within: Within = async (wait, work) => this.client.within(waitOf(wait), work);

  /** Asks what changes nothing. */
  async ask<Type extends RequestType>(
    type: Type,
    fields: FieldsOf<Type> & object,
    until?: Until,
  ): Promise<AnswerTo<Type>> {
    return answerOf(await this.client.ask({ service: SERVICE, request: { ...fields, type } }, until)) as AnswerTo<Type>;
  }

  /** Proposes what may be decided twice, under as many leases as it takes. */
  insist<Type extends RequestType>(
    type: Type,
    fields: FieldsOf<Type> & object,
    until?: Until,
  ): Promise<AnswerTo<Type>> {
    return this.client.underAnyLease((lease) => propose(lease, type, fields, until));
  }

  /** False once the group is removed, and for a group of another log. */
  async hasGroup(group: string, until?: Until): Promise<boolean> {
    try {
      await this.ask("group.contentions", { group }, until);
      return true;
    } catch (error) {
      if (propertyOf(error, "reason") === "UNKNOWN_GROUP") return false;
      throw error;
    }
  }

  /** The results or partial results of these streams, by id. */
  async read(group: string, what: "result" | "partial", streams: readonly string[]): Promise<Record<string, unknown>> {
    const read = async (stream: string) =>
      [stream, (await this.ask("group.read", { group, stream, what })).value] as const;
    return Object.fromEntries(await Promise.all(streams.map(read)));
  }

  /** Resolves when the group's counter may have grown, or the group has ended. */
  untilChanged(wait: FieldsOf<"group.wait">, signal: AbortSignal = new AbortController().signal): Promise<void> {
    const changed = this.client.underAnyLease(async (lease) => {
      const bell = new Bell();
      const rung = bell.next();
      using _ = this.listen((notice) =>
        notice.type === "group.changed" && notice.group === wait.group ? bell.ring() : undefined,
      );
      if (await propose(lease, "group.wait", wait)) return;
      await unlessAborted(unlessAborted(rung, signal), lease.signal).finally(lease.keep());
    });
    return asLongWait(unlessAborted(changed, signal));
  }
}

/** Whether the error only says that the lease, the node or the attempt has ended: then the machine has others go on. */
export function isOver(error: unknown): boolean {
  return (
    ["LEASE_LOST", "NODE_ENDED", "STREAM_ABORTED"].includes(codeOf(error)) ||
    propertyOf(error, "reason") === "STALE_TOKEN"
  );
}

export function surfaceUnlessOver(error: unknown): void {
  if (!isOver(error)) surface(error, "a worker of workstreams failed");
}
