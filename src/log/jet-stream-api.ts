/**
 * The JetStream requests that a log needs. They are sent directly: the consumers of the client's JetStream library stay
 * silent, or skip records, when a stream is recreated.
 *
 * JS4. No request has a record as its answer. In base64 a record can exceed `max_payload`, and a leaf node then drops
 *      the link to its hub.
 * JS6. Only a leader that hears a majority reports a stream's state. A server that is or was cut off answers too, from a
 *      copy that lacks the latest records.
 */
import { withDeadline } from "../base/async/deadline.js";
import { LogUnavailableError } from "../base/errors.js";
import { propertyOf, textOf } from "../base/mishaps.js";
import { type Names, streamOfLog } from "../tree/protocol/subjects.js";
import { type Clock, type Random, randomId } from "../base/time/clock.js";
import { DEFAULT_API_PREFIX } from "../tree/transport/jet-stream-prefix.js";
import type { NatsConnectionLike, NatsMessageLike } from "../tree/transport/nats-connection.js";
import { type ClusterInfo, hasQuorum, laggingServers, SAFE_REPLICAS } from "./jet-stream-cluster.js";
import { assertStreamOfLog, configOf, type StreamConfig, type StreamPlan } from "./jet-stream-config.js";
import {
  type ApiError,
  consumerFailureOf,
  creationFailureOf,
  ENABLE_JETSTREAM,
  failureOf,
  isNoResponders,
  NAME_IN_USE,
  NO_SUCH_STREAM,
  NO_SUCH_TIER,
  NOT_ENABLED,
  offersNoCopies,
  PassingFailure,
  permissionErrorIn,
} from "./jet-stream-failures.js";
import type { ConsumerMessage } from "./jet-stream-reader.js";

/** Connections of `@nats-io/transport-node` 3 and of `nats` 2.29 both implement this. */
export interface JetStreamConnection extends NatsConnectionLike {
  publish(subject: string, payload: Uint8Array, options?: { readonly reply?: string }): void;
  request(subject: string, payload: Uint8Array, options: { readonly timeout: number }): Promise<NatsMessageLike>;
}

export interface JetStreamApiOptions {
  /** The log's name. */
  readonly name: string;
  readonly transport: Names;
  readonly connection: JetStreamConnection;
  readonly apiPrefix: string;
  readonly clock: Clock;
  readonly random: Random;
  readonly policy?: StreamPolicy | undefined;
}

/** Observes all logs of one connection, and decides what concerns them together. */
export interface StreamPolicy {
  inspected(stream: string, state: StreamState): void;
  /** Throws to keep a log from starting over in a stream that is missing (`state` is null) or empty. */
  assertKept(log: string, stream: string, state: StreamState | null, hasRead: boolean): void;
  /** A stream has reported its state, or stored or delivered a record. */
  progressed(): void;
  /** A request has failed, or a write has not been acknowledged yet. */
  unanswered(): void;
}

/** An existing stream, as its leader reports it. */
export interface StreamState {
  /** The subject to write to. A recreated stream has a different one. */
  readonly subject: string;
  readonly replicas: number;
  readonly isClustered: boolean;
  /** The server that leads the stream; empty outside a cluster. */
  readonly server: string;
  /** The servers whose copy is out of reach, or still catching up. */
  readonly lagging: readonly string[];
  /** The stream's size limit in bytes, or Infinity. */
  readonly bytesMax: number;
  readonly isEmpty: boolean;
  /** Sequence of the first record that is left. */
  readonly first: number;
  readonly last: number;
  /** When the server stored the last record, in nanoseconds since 1970. */
  readonly lastTime: string;
  /** The stream's age, by the clocks of the server and of this process, in milliseconds. */
  readonly ageMs: number;
}

export interface ConsumerPlan {
  readonly deliverTo: string;
  /** The first record to send; null for the first that the consumer's server has. */
  readonly from: number | null;
  readonly heartbeatMs: number;
  /** The stream's number of replicas. */
  readonly replicas: number;
  /** Whether JetStream may place the consumer on a server that does not answer. */
  readonly isDegraded: boolean;
}

export interface Consumer {
  readonly name: string;
  /** The server whose copy of the stream it reads; empty outside a cluster. */
  readonly server: string;
}

interface Answer {
  readonly error?: ApiError;
}

interface StreamInfo extends Answer {
  readonly created: string;
  readonly config: StreamConfig;
  readonly cluster?: ClusterInfo;
  readonly state: Readonly<Record<"first_seq" | "last_seq" | "messages", number>> & { readonly last_ts: string };
}

interface ConsumerInfo extends Answer {
  readonly name: string;
  readonly cluster?: { readonly leader?: string };
}

const REQUEST_LIMIT_MS = 2_000;
/** JetStream places consumers on a lost server for minutes, so the first attempts in a degraded stream are short. */
const PLACEMENT_STEP_MS = 250;
const NANOSECONDS_PER_MS = 1_000_000;

/** Connections over which JetStream has answered: when it stops doing so, that is an outage and no missing setting. */
const answered = new WeakSet<JetStreamConnection>();

/** Its methods throw `LogUnavailableError` for what needs an operator, and `PassingFailure` for what may pass. */
export class JetStreamApi {
  readonly stream: string;
  readonly #options: JetStreamApiOptions;
  /** An account without a tier for one replica requires replicated consumers. */
  #replicatesConsumers = false;
  #mayDelete = true;
  /** Requests for a consumer since the last one that was answered. */
  #placements = 0;

  constructor(options: JetStreamApiOptions) {
    this.#options = options;
    this.stream = streamOfLog(options.transport, options.name);
  }

  /** Returns a new subject for answers, under the connection's inbox prefix. */
  newInbox(): string {
    const { connection, random } = this.#options;
    const prefix = propertyOf(propertyOf(connection, "options"), "inboxPrefix");
    return `${typeof prefix === "string" ? prefix : "_INBOX"}.${randomId(random, 22)}`;
  }

  /** Returns the stream's state, after creating the stream if there is none. `hasRead`: it has delivered a record. */
  async open(plan: Omit<StreamPlan, "stream">, hasRead: boolean): Promise<StreamState> {
    const found = await this.inspect();
    this.#options.policy?.assertKept(this.#options.name, this.stream, found, hasRead);
    if (found !== null) return found;
    await this.#create({ ...plan, stream: this.stream });
    const created = await this.inspect();
    if (created === null) throw new PassingFailure("the stream is gone again");
    return created;
  }

  /** A stream keeps its number of copies, so neither a server that is down nor a full disk may lower it. */
  async #create(plan: StreamPlan): Promise<void> {
    const { error } = await this.#ask(`STREAM.CREATE.${this.stream}`, configOf(plan));
    // The name is in use if another candidate has created the stream at the same time.
    if (error === undefined || error.err_code === NAME_IN_USE) return;
    if (plan.replicas === undefined && offersNoCopies(error, this.#isSingleServer))
      return this.#create({ ...plan, replicas: 1 });
    throw creationFailureOf(this.#options.name, error, plan.replicas ?? SAFE_REPLICAS);
  }

  /** Whether the connected server answers the requests itself, and has no cluster. A domain or prefix may lead to one. */
  get #isSingleServer(): boolean {
    const { connection, apiPrefix } = this.#options;
    const { info } = connection;
    return apiPrefix === DEFAULT_API_PREFIX && propertyOf(info, "jetstream") === true && !propertyOf(info, "cluster");
  }

  /** Returns the stream's state, or null if there is no stream. Also throws `LogTooNewError`. */
  async inspect(): Promise<StreamState | null> {
    const { name, transport, clock, policy } = this.#options;
    const { error, created, config, state, cluster } = await this.#ask<StreamInfo>(`STREAM.INFO.${this.stream}`, {});
    if (error?.err_code === NO_SUCH_STREAM) return null;
    if (error !== undefined) throw failureOf(name, error);
    assertStreamOfLog(config, transport, name);
    if (!hasQuorum(config.num_replicas, cluster))
      throw new PassingFailure("most servers of the stream are out of reach"); // JS6
    const found: StreamState = {
      subject: config.subjects?.[0] ?? "",
      replicas: config.num_replicas,
      isClustered: Boolean(cluster?.name),
      server: cluster?.leader ?? "",
      lagging: laggingServers(cluster),
      bytesMax: config.max_bytes > 0 ? config.max_bytes : Infinity,
      isEmpty: state.messages === 0,
      first: state.first_seq,
      last: state.last_seq,
      lastTime: nanosecondsOf(state.last_ts),
      ageMs: clock.wallNow() - Date.parse(created),
    };
    policy?.progressed();
    policy?.inspected(this.stream, found);
    return found;
  }

  async consume(plan: ConsumerPlan): Promise<Consumer> {
    const config = {
      deliver_subject: plan.deliverTo,
      ...(plan.from === null
        ? { deliver_policy: "all" }
        : { deliver_policy: "by_start_sequence", opt_start_seq: plan.from }),
      ack_policy: "none",
      max_deliver: 1,
      mem_storage: true,
      num_replicas: this.#replicatesConsumers ? plan.replicas : 1,
      flow_control: true,
      idle_heartbeat: plan.heartbeatMs * NANOSECONDS_PER_MS,
    };
    const request = { stream_name: this.stream, config };
    this.#placements++;
    const limitMs = Math.min(REQUEST_LIMIT_MS, plan.isDegraded ? this.#placements * PLACEMENT_STEP_MS : Infinity);
    const { error, name, cluster } = await this.#ask<ConsumerInfo>(`CONSUMER.CREATE.${this.stream}`, request, limitMs);
    this.#placements = 0;
    if (error === undefined) return { name, server: cluster?.leader ?? "" };
    if (error.err_code !== NO_SUCH_TIER || this.#replicatesConsumers)
      throw consumerFailureOf(this.#options.name, error);
    this.#replicatesConsumers = true;
    return this.consume(plan);
  }

  /** Deletes a consumer without waiting. If that fails, the server deletes it five seconds after its last subscriber left. */
  discard({ name }: Consumer): void {
    if (!this.#mayDelete) return;
    this.#request(`CONSUMER.DELETE.${this.stream}.${name}`, new Uint8Array(0)).catch((error: unknown) => {
      if (permissionErrorIn(error) !== undefined) this.#mayDelete = false;
    });
  }

  /** Removes the records before this sequence; none if the stream has another subject by now. */
  async purge(subject: string, before: number): Promise<void> {
    const { error } = await this.#ask(`STREAM.PURGE.${this.stream}`, { filter: subject, seq: before });
    if (error !== undefined) throw failureOf(this.#options.name, error);
  }

  async #request(what: string, payload: Uint8Array, limitMs = REQUEST_LIMIT_MS): Promise<NatsMessageLike> {
    const { connection, apiPrefix } = this.#options;
    return await connection.request(`${apiPrefix}.${what}`, payload, { timeout: limitMs });
  }

  async #ask<Result extends Answer>(what: string, question: object, limitMs?: number): Promise<Result> {
    const { connection } = this.#options;
    let answer: Result;
    try {
      const { data } = await this.#request(what, Buffer.from(JSON.stringify(question)), limitMs);
      answer = JSON.parse(Buffer.from(data).toString()) as Result;
    } catch (error) {
      throw await this.#unanswered(error);
    }
    if (answer.error === undefined || !NOT_ENABLED.has(answer.error.err_code)) answered.add(connection);
    else if (answered.has(connection)) throw new PassingFailure(answer.error.description);
    return answer;
  }

  async #unanswered(error: unknown): Promise<Error> {
    const { name, apiPrefix } = this.#options;
    const denied = permissionErrorIn(error);
    if (denied !== undefined) {
      const remedy = "name this log in `logs` of natsPermissions(), and give it the `domain` or `apiPrefix` in use";
      return new LogUnavailableError(name, textOf(denied), remedy, error);
    }
    if (!isNoResponders(error)) return new PassingFailure(textOf(error));
    if (await this.#expectsJetStream()) {
      return new PassingFailure(`no server answers at ${apiPrefix}; check the JetStream servers, and the link to them`);
    }
    const remedy = `${ENABLE_JETSTREAM}, for this account; behind a leaf node, give jetStreamLog() the hub's \`domain\``;
    return new LogUnavailableError(name, "no server with JetStream answers", remedy, error);
  }

  /** Whether JetStream is set up somewhere, although no server answers now. */
  async #expectsJetStream(): Promise<boolean> {
    const { connection, apiPrefix } = this.#options;
    if (apiPrefix !== DEFAULT_API_PREFIX || answered.has(connection)) return true;
    if (connection.info === undefined || propertyOf(connection.info, "jetstream") === true) return true;
    return await this.#isForwarded().catch(() => true);
  }

  /**
   * Whether the server forwards requests to a domain (`default_js_domain`). Newer servers name the forwarded subject in
   * their "no responders" status, which the client's `request` does not expose.
   */
  async #isForwarded(): Promise<boolean> {
    const { connection, clock } = this.#options;
    const [subject, reply] = [`${DEFAULT_API_PREFIX}.STREAM.INFO.${this.stream}`, this.newInbox()];
    let inbox: { unsubscribe(): void } | undefined;
    const answer = new Promise<ConsumerMessage>((resolve, reject) => {
      inbox = connection.subscribe(reply, { callback: (error, message) => (error ? reject(error) : resolve(message)) });
      connection.publish(subject, new Uint8Array(0), { reply });
    });
    const wait = { clock, what: "an answer of JetStream" };
    const { headers } = await withDeadline({ timeoutMs: REQUEST_LIMIT_MS }, wait, () => answer).finally(() =>
      inbox?.unsubscribe(),
    );
    return headers?.code !== 503 || !["", subject].includes(headers.get("Nats-Subject"));
  }
}

/** Converts a time such as `2026-01-31T12:00:00.123456789Z`, whose trailing zeros are left out. */
function nanosecondsOf(time: string): string {
  const [whole = "", fraction = ""] = time.replace("Z", "").split(".");
  return `${Date.parse(`${whole}Z`) / 1_000}${fraction.padEnd(9, "0")}`;
}
