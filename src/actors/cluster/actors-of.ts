/** `actors(node).of(kind)`: checks the arguments of each call, and passes it on. */
import type { AnyStateMachine } from "xstate";
import { shardOf } from "../../../machines/actors/placement.js";
import { type WaitOptions, waitOptionsOf } from "../../base/async/deadline.js";
import { ActorError, InvalidOptionError, UnsupportedPayloadError } from "../../base/errors.js";
import { propertyOf } from "../../base/mishaps.js";
import { flag, known, positiveInteger, record } from "../../base/option-checks.js";
import type { AllNames } from "../../base/option-names.js";
import { currentStart } from "../../base/start-observer.js";
import { encodePayload, type Payload, payloadBytes, toPayload } from "../../tree/protocol/payloads/payload.js";
import type { MachineChart } from "../../statechart/describe.js";
import { fittingClaim } from "../../statechart/sender-claims.js";
import { checkCreation, type Creation } from "../kind/create-option.js";
import type { ActorHistoryEntry } from "../kind/history.js";
import type { MachineMessage } from "../kind/messenger.js";
import type { StreamChunk, StreamOptions } from "../kind/chunks.js";
import type { ActorAnswer, ActorChange, ActorDeadLetter, ActorExplanation, ActorView } from "../kind/views.js";
import { checkEvent, checkGivenKey, checkId } from "../shard/checks.js";
import { generatedKey } from "../shard/steps/generated-key.js";
import { encodeImport } from "../shard/steps/import.js";
import type { ExplainExtras, ForTools } from "../shard/views.js";
import type { ActorState } from "../state/state.js";
import type { ActorCalls } from "./calls/actor-calls.js";
import type {
  ActorCallOptions,
  ActorCountOptions,
  ActorListOptions,
  ActorLocation,
  ActorResumeOptions,
  ActorSendOptions,
  ActorsOf,
  ActorWriteOptions,
} from "./api.js";
import type { ActorBulkOptions, ActorBulkResult } from "./bulk/bulk-api.js";
import { type BulkPort, deleteMany, migrateAll, resumeMany } from "./bulk/bulk.js";
import { FILTER_FIELDS, filterOf, text } from "./filters.js";
import { type Goal, untilState, watchActor } from "./watches/following.js";
import { type ActorHistoryQuery, listHistory } from "./history.js";
import type { ActorOperation, CreatingEvent } from "./messages.js";
import type { ActorCall } from "./calls/pending-call.js";
import { type ActorPostOptions, post } from "./posts/post.js";
import { type ActorCount, countActors, listActors, listDeadLetters, type ListedActor } from "./queries.js";
import type { Router } from "./calls/router.js";
import { Chunks } from "./streams/stream-reader.js";
import { untilAnswered, withinWait } from "./calls/waits.js";
import type { Watches } from "./watches/watches.js";
import { askFrom, type SendQuestion } from "../../machine-nodes/asks/plain-ask.js";
import { isReply } from "../../tree/protocol/reply.js";

/** What all handles of one kind on one node share. */
export interface KindClient {
  readonly router: Router;
  readonly calls: ActorCalls;
  readonly watches: Watches;
  /** Only in a handle that was made from a kind, and not from its name. */
  readonly machine?: AnyStateMachine;
  /** The option `state` of `of`. */
  readonly state?: ActorState | undefined;
  /** Returns an idempotency key that no other call has. */
  newKey(): string;
}

const COPY_BYTES_MAX = 1_024;
const WAIT = ["timeoutMs", "signal"] as const;
const WRITE = ["idempotencyKey", ...WAIT] as const;
const CREATE = ["transaction", ...WRITE] as const;
const SEND = ["create", ...WRITE] as const;
const RESUME = ["discard", ...WRITE] as const;
const FILTER = [...FILTER_FIELDS, ...WAIT] as const;

export class KindHandle implements ActorsOf {
  readonly kind: string;
  readonly #client: KindClient;
  readonly #queueMax: number;

  constructor(client: KindClient, queueMax: number) {
    this.kind = client.router.kind;
    this.#client = client;
    this.#queueMax = queueMax;
  }

  create(id: string, input: unknown, options: ActorPostOptions): Promise<void>;
  create(id: string, input?: unknown, options?: ActorWriteOptions): Promise<ActorAnswer>;
  async create(id: string, input?: unknown, options: ActorWriteOptions = {}): Promise<ActorAnswer | void> {
    const { router, state } = this.#client;
    if (propertyOf(options, "transaction") !== undefined)
      return await post(router, state, { operation: "create", id, input }, options as ActorPostOptions);
    checkCall(id, options, CREATE);
    return await this.#write("create", id, this.#encode(id, input, "input"), options);
  }

  async import(id: string, snapshot: unknown, options: ActorWriteOptions = {}): Promise<ActorAnswer> {
    checkCall(id, options, WRITE);
    const data = encodePayload(encodeImport(this.kind, id, snapshot), "snapshot");
    return await this.#write("import", id, data, options);
  }

  send(id: string, event: unknown, options: ActorSendOptions = {}): Promise<ActorAnswer> {
    return this.#send(id, event, options, undefined);
  }

  async ask(id: string, event: unknown, options: ActorSendOptions = {}): Promise<never> {
    checkCall(id, options, SEND);
    const ask = { ...waitOptionsOf(options), receiver: `${this.kind}/${id}`, event };
    const send: SendQuestion = (question, { signal }) => this.send(id, question, { ...options, signal });
    return (await askFrom(this.#client.calls.core, ask, send)) as never;
  }

  /** As `send`, for the machine that `sender` names. */
  static sendAs(
    handle: ActorsOf,
    { id, event, sender }: MachineMessage,
    options: ActorSendOptions,
  ): Promise<ActorAnswer> {
    return (handle as KindHandle).#send(id, event, options, sender);
  }

  #send(id: string, event: unknown, options: ActorSendOptions, sender: string | undefined): Promise<ActorAnswer> {
    try {
      if (propertyOf(options, "transaction") !== undefined) throw sendInTransaction();
      checkCall(id, options, SEND);
      // Only a machine can reply.
      if (sender === undefined || !isReply(event)) checkEvent(this.kind, id, event);
      const create = checkCreation(options.create);
      const data = this.#encode(id, event, "event");
      const answer =
        create === undefined
          ? this.#write<ActorAnswer>("send", id, data, options, sender)
          : this.#write<ActorAnswer>("createAndSend", id, this.#withInput(id, data, create), options, sender);
      return options.idempotencyKey === undefined ? answer.then(asFirst) : answer;
    } catch (error) {
      // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- it may be the reason of the user's signal
      return Promise.reject(error);
    }
  }

  post(id: string, event: unknown, options: ActorPostOptions): Promise<void> {
    return post(this.#client.router, this.#client.state, { operation: "post", id, event }, options);
  }

  async get(id: string, options: ActorCallOptions = {}): Promise<ActorView | null> {
    checkCall(id, options, WAIT);
    return await this.#read("get", id, NOTHING, options);
  }

  async until(id: string, goal: Goal, options: WaitOptions = {}): Promise<ActorView> {
    checkCall(id, options, WAIT);
    currentStart()?.awaitsActor(this.kind);
    return await untilState({ ...this.#client, id }, goal, options);
  }

  watch(id: string, options: Pick<WaitOptions, "signal"> = {}): AsyncIterableIterator<ActorChange> {
    checkCall(id, options, ["signal"]);
    currentStart()?.awaitsActor(this.kind);
    return watchActor({ ...this.#client, id }, options);
  }

  stream(id: string, options: StreamOptions = {}): AsyncIterableIterator<StreamChunk> {
    checkCall(id, options, ["signal", "after"]);
    const { signal } = options;
    currentStart()?.awaitsActor(this.kind);
    return new Chunks({ ...this.#client, id }, options, () => this.get(id, signal === undefined ? {} : { signal }));
  }

  async list(options: ActorListOptions = {}): Promise<readonly ListedActor[]> {
    known("options", record("options", options), ["limit", "after", ...FILTER]);
    const { router } = this.#client;
    const { after } = options;
    const limit = positiveInteger("limit", options.limit ?? 1_000);
    const query = { ...filterOf(options), limit, ...(after !== undefined && { after: text("after", after) }) };
    return await withinWait(router, options, (signal, untilMs) => listActors({ router, signal, untilMs }, query));
  }

  async count(options: ActorCountOptions = {}): Promise<ActorCount> {
    known("options", record("options", options), FILTER);
    const { router } = this.#client;
    const query = { ...filterOf(options), limit: 0 };
    return await withinWait(router, options, (signal, untilMs) => countActors({ router, signal, untilMs }, query));
  }

  explain(id: string, options: ActorCallOptions = {}): Promise<ActorExplanation & ActorLocation> {
    return this.#explain(id, NOTHING, options);
  }

  /** As `explain`, with what only the tools get. */
  static explainForTools(
    handle: ActorsOf,
    id: string,
    extras: ExplainExtras,
    options: ActorCallOptions,
  ): Promise<ActorExplanation & ActorLocation & ForTools> {
    return (handle as KindHandle).#explain<ActorExplanation & ForTools>(id, encodePayload(extras, "extras"), options);
  }

  async #explain<Explanation extends ActorExplanation>(
    id: string,
    data: Payload,
    options: ActorCallOptions,
  ): Promise<Explanation & ActorLocation> {
    checkCall(id, options, WAIT);
    const { router } = this.#client;
    const explanation = await this.#read<Explanation>("explain", id, data, options);
    const shard = shardOf(id, router.shards);
    return { ...explanation, shard, host: router.ownerOf(shard) ?? "" };
  }

  history(id: string, options: ActorHistoryQuery = {}): Promise<readonly ActorHistoryEntry[]> {
    return listHistory(this.#client.router, id, options);
  }

  async resume(id: string, options: ActorResumeOptions = {}): Promise<ActorView> {
    checkCall(id, options, RESUME);
    return await this.#write(
      "resume",
      id,
      encodePayload(flag("discard", options.discard ?? false), "discard"),
      options,
    );
  }

  async delete(id: string, options: ActorWriteOptions = {}): Promise<boolean> {
    checkCall(id, options, WRITE);
    return await this.#write("delete", id, NOTHING, options);
  }

  resumeMany(filter: ActorCountOptions, options: ActorBulkOptions = {}): Promise<ActorBulkResult> {
    return resumeMany(this.#bulkPort(), filter, options);
  }

  deleteMany(filter: ActorCountOptions, options: ActorBulkOptions = {}): Promise<ActorBulkResult> {
    return deleteMany(this.#bulkPort(), filter, options);
  }

  migrateAll(options: ActorBulkOptions = {}): Promise<ActorBulkResult> {
    return migrateAll(this.#bulkPort(), options);
  }

  async deadLetters(options: ActorCallOptions & { readonly limit?: number } = {}): Promise<readonly ActorDeadLetter[]> {
    known("options", record("options", options), ["limit", ...WAIT]);
    const { router } = this.#client;
    const limit = positiveInteger("limit", options.limit ?? 100);
    return await withinWait(router, options, (signal, untilMs) => listDeadLetters({ router, signal, untilMs }, limit));
  }

  async describe(options: ActorCallOptions = {}): Promise<MachineChart> {
    known("options", record("options", options), WAIT);
    const { router } = this.#client;
    return await withinWait(router, options, (signal) => untilAnswered(router, 0, "describe", {}, signal));
  }

  #bulkPort(): BulkPort {
    return {
      router: this.#client.router,
      actors: this,
      version: this.#client.machine?.version ?? "",
      write: (operation, id, request, wait) => this.#write(operation, id, encodePayload(request, "filter"), wait),
    };
  }

  #write<Value>(
    operation: ActorOperation,
    id: string,
    data: Payload,
    options: ActorWriteOptions,
    claim?: string,
  ): Promise<Value> {
    const { idempotencyKey } = options;
    if (idempotencyKey !== undefined) checkGivenKey(idempotencyKey);
    const timeoutMs = options.timeoutMs ?? this.#client.calls.core.options.commandTimeoutMs;
    const key = idempotencyKey ?? generatedKey(this.#client.newKey(), timeoutMs);
    const sender = claim && fittingClaim(claim, this.#client.calls.core.maxBodyBytes() / 2 - data.length);
    return this.#call({ operation, id, key, data, sender }, options) as Promise<Value>;
  }

  #read<Value>(operation: ActorOperation, id: string, data: Payload, options: ActorCallOptions): Promise<Value> {
    return this.#call({ operation, id, key: null, data }, options) as Promise<Value>;
  }

  /** Telemetry sees one call with all its attempts. */
  #call(call: ActorCall, options: ActorCallOptions): Promise<unknown> {
    const { calls } = this.#client;
    const { telemetry } = calls.core.options;
    currentStart()?.callsActor();
    if (telemetry === null) return calls.call(call, options, this.#queueMax);
    const method = call.operation === "createAndSend" ? "send" : call.operation;
    const [name, about] = [`actor.${this.kind}.${method}`, `${this.kind}/${call.id}`];
    const activity = { kind: "call", name, path: calls.core.path, about, meta: null } as const;
    return telemetry.around(activity, (meta) =>
      calls.call({ ...call, meta: meta ?? undefined }, options, this.#queueMax),
    );
  }

  #withInput(id: string, event: Payload, { input }: Creation): Payload {
    const parts: CreatingEvent = [payloadBytes(event), payloadBytes(this.#encode(id, input, "input"))];
    return encodePayload(parts, "event");
  }

  /** Encodes or copies at the time of the call, so the caller may change its object afterwards. */
  #encode(id: string, value: unknown, field: "input" | "event"): Payload {
    // A copy is cheaper if the event is likely to stay in this process, where the actor may keep its strings for long.
    const mayStay = field === "event" && this.#client.router.local !== null;
    try {
      return mayStay ? toPayload(value, field, COPY_BYTES_MAX, true) : encodePayload(value, field);
    } catch (error) {
      if (!(error instanceof UnsupportedPayloadError)) throw error;
      const code = field === "event" ? "ACTOR_INVALID_EVENT" : "ACTOR_NOT_STORABLE";
      throw new ActorError({ code, kind: this.kind, id, reason: error.message });
    }
  }
}

const NOTHING: Uint8Array = new Uint8Array(0);

/** Only an earlier attempt of the same call can have used a generated key. */
function asFirst(answer: ActorAnswer): ActorAnswer {
  return answer.isDuplicate ? { ...answer, isDuplicate: false } : answer;
}

function sendInTransaction(): InvalidOptionError {
  return new InvalidOptionError("transaction", undefined, "left out with send", "which commits at once; use post");
}

function checkCall<Options extends object, Name extends string = never>(
  id: string,
  options: Options,
  names: AllNames<Options, Name>,
): void {
  checkId(id);
  known("options", record("options", options), names);
}
