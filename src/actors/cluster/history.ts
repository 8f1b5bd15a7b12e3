/**
 * `history(id)`: asks the owner of the actor's shard for one page after another. The pages do not queue with the caller's
 * other calls to the actor, so a long read holds up no event.
 */
import type { StateValue } from "xstate";
import { shardOf } from "../../../machines/actors/placement.js";
import type { WaitOptions } from "../../base/async/deadline.js";
import { ActorError, InvalidOptionError } from "../../base/errors.js";
import { known, positiveInteger, record } from "../../base/option-checks.js";
import { isUint } from "../../tree/protocol/fields.js";
import { encodePayload } from "../../tree/protocol/payloads/payload.js";
import type { ActorKind } from "../kind/actor-kind.js";
import type { ActorHistoryEntry } from "../kind/history.js";
import type { StepSource } from "../kind/views.js";
import { checkId } from "../shard/checks.js";
import { decodeEvent } from "../shard/history/history-event.js";
import { bytesOfEntries } from "../shard/history/history-reader.js";
import type { HistoryPage, HistoryRequest } from "../shard/ports.js";
import type { StoredEntry } from "../state/history.js";
import type { KindStore } from "../state/state.js";
import type { ActorRequest, ItemResult } from "./messages.js";
import type { Router } from "./calls/router.js";
import { untilAnswered, withinWait } from "./calls/waits.js";

/** Which entries `history` returns. `timeoutMs` is the node's `commandTimeoutMs` by default. */
export interface ActorHistoryQuery extends WaitOptions {
  /** Only entries with a higher revision. @default 0 */
  readonly after?: number | undefined;
  /** The most entries to return. @default 1_000 */
  readonly limit?: number;
  /** The result ends with the entry that brings its stored size to this many bytes. @default 33_554_432 */
  readonly bytesMax?: number;
  /** With `keepAfterDelete`: 1 reads the actor that had the id before the latest one, 2 the one before that. @default 0 */
  readonly previous?: number;
}

/** @throws ActorError, InvalidOptionError */
export async function listHistory(router: Router, id: string, query: ActorHistoryQuery): Promise<ActorHistoryEntry[]> {
  checkId(id);
  let request = requestOf(query);
  return await withinWait(router, query, async (signal) => {
    const listed: ActorHistoryEntry[] = [];
    while (request.limit > 0 && request.bytesMax > 0) {
      const { entries, mayHaveMore } = await fetchPage(router, id, request, signal);
      listed.push(...entries.map(toEntry));
      const last = entries.at(-1);
      if (last === undefined || !mayHaveMore) break;
      const left = { limit: request.limit - entries.length, bytesMax: request.bytesMax - bytesOfEntries(entries) };
      request = { of: last.incarnation, after: last.revision, ...left };
    }
    return listed;
  });
}

function requestOf(query: ActorHistoryQuery): HistoryRequest {
  known("options", record("options", query), ["after", "limit", "bytesMax", "previous", "timeoutMs", "signal"]);
  const { after = 0, limit = 1_000, bytesMax = 33_554_432, previous = 0 } = query;
  return {
    of: wholeNumber("previous", previous),
    after: wholeNumber("after", after),
    limit: positiveInteger("limit", limit),
    bytesMax: positiveInteger("bytesMax", bytesMax),
  };
}

function wholeNumber(option: string, value: number): number {
  if (isUint(value)) return value;
  throw new InvalidOptionError(option, value, "a whole number, 0 or more");
}

async function fetchPage(router: Router, id: string, page: HistoryRequest, signal: AbortSignal): Promise<HistoryPage> {
  const request: ActorRequest = { id, items: [{ key: null, data: encodePayload(page, "options") }] };
  for (;;) {
    const shard = shardOf(id, router.shards);
    const [result] = await untilAnswered<readonly [ItemResult]>(router, shard, "history", request, signal);
    if ("value" in result) return result.value as HistoryPage;
    if (result.error.code !== "ACTOR_UNAVAILABLE") throw new ActorError(result.error);
    await router.backOff(shard, result.error.reason);
  }
}

function toEntry(stored: StoredEntry): ActorHistoryEntry {
  const { revision, atMs, version, incarnation, isHandled } = stored;
  return {
    revision,
    atMs,
    source: stored.source as StepSource,
    event: decodeEvent(stored),
    omitted: stored.omitted as ActorHistoryEntry["omitted"],
    ...(isHandled !== undefined && { isHandled }),
    value: JSON.parse(stored.value) as StateValue,
    version,
    incarnation,
  };
}

export function isHistoryRequest(input: unknown): input is HistoryRequest {
  const { of, after, limit, bytesMax } = (input ?? {}) as HistoryRequest;
  return (typeof of === "string" || isUint(of)) && [after, limit, bytesMax].every(isUint) && limit > 0 && bytesMax > 0;
}

/** Makes the storage ready for a kind with `history`. @throws InvalidOptionError if the storage has none */
export async function prepareHistory({ name, settings }: ActorKind, store: KindStore): Promise<void> {
  if (settings.history === undefined) return;
  if (store.prepareHistory !== undefined) return await store.prepareHistory();
  const rule = `a storage that keeps history, such as postgresActors or logActors, because the kind ${name} has that option`;
  throw new InvalidOptionError("state", "object", rule, "got a storage without prepareHistory");
}
