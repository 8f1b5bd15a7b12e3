/** Checks of JetStream and of the streams that hold a tree's logs. They only read. */
import { setTimeout as sleep } from "node:timers/promises";
import type { NatsConnection } from "@nats-io/transport-node";
import {
  type ClusterInfo,
  hasQuorum,
  replicateCommand,
  SAFE_REPLICAS,
  silentServers,
} from "../../log/jet-stream-cluster.js";
import { assertStreamOfLog, type StreamConfig } from "../../log/jet-stream-config.js";
import { isNoResponders } from "../../log/jet-stream-failures.js";
import { codeOf, textOf } from "../../base/mishaps.js";
import { logSubject, type Names, streamOfLog } from "../../tree/protocol/subjects.js";
import { DEFAULT_API_PREFIX } from "../../tree/transport/jet-stream-prefix.js";
import { formatBytes } from "../format.js";
import { type Finding, judged } from "./finding.js";
import type { Line } from "./line.js";
import { checkDurability, type Varz } from "./monitor.js";
import { checkClock } from "./servers.js";

interface StreamInfo {
  readonly error?: { readonly description: string };
  /** The server's time, from version 2.10 on. */
  readonly ts?: string;
  readonly config: StreamConfig &
    Readonly<Record<"max_msgs" | "max_msgs_per_subject" | "max_age", number>> &
    Readonly<Record<"retention" | "discard" | "storage", string>> & { readonly persist_mode?: string };
  readonly state: { readonly bytes: number; readonly last_seq: number; readonly last_ts: string };
  readonly cluster?: ClusterInfo;
}

interface StreamNames {
  readonly total: number;
  readonly streams: readonly string[] | null;
}

interface Usage {
  readonly storage: number;
  readonly limits: { readonly max_storage: number };
}

/** A hosted account has its limits in tiers, one for each number of replicas. */
interface AccountInfo extends Usage {
  readonly tiers?: Readonly<Record<string, Usage>>;
}

export interface StreamChecksOptions {
  readonly log: string;
  readonly apiPrefix: string;
  readonly timeoutMs: number;
}

/** The share of a size limit from which a warning is given. */
const NEARLY_FULL = 0.8;
const POLL_MS = 100;
const SERVER_DOWN =
  "start the server that stores this stream, with its disk: no other server can take over a stream with one copy. A stream with more copies needs most of them, and some seconds to elect a leader";
const NO_MAJORITY = "start the servers that are down: JetStream needs a majority, and some seconds to elect a leader";

/** This holds only until another check shows that the root keeps its log elsewhere. */
export const NO_JETSTREAM: Finding = {
  check: "log",
  status: "warn",
  found: "the server has no JetStream",
  cure: "start it with -js, unless the root uses PostgreSQL, Raft or no log; behind a leaf node, give --js-domain",
};

export class StreamChecks {
  readonly #connection: NatsConnection;
  readonly #names: Names;
  readonly #options: StreamChecksOptions;
  readonly #stream: string;
  #listing: Promise<readonly string[] | null> | undefined;

  constructor({ connection, transport }: Line, options: StreamChecksOptions) {
    this.#connection = connection;
    this.#names = transport;
    this.#options = options;
    this.#stream = streamOfLog(transport, options.log);
  }

  /** `varz` is that of the server given by --monitor. */
  async log(varz: Varz | undefined): Promise<readonly Finding[]> {
    try {
      const info = await this.#info();
      assertStreamOfLog(info.config, this.#names, this.#options.log);
      const { num_replicas: replicas, persist_mode: mode } = info.config;
      const copies = { replicas, server: info.cluster?.leader, isAsync: mode === "async" };
      return [this.#judge(this.#stream, info), checkDurability(copies, varz)];
    } catch (error) {
      return [await this.#unread(this.#stream, error)];
    }
  }

  /** Checks the tree's other streams, such as those of actors. A user who may not list streams gets `logs` checked. */
  async otherLogs(logs: readonly string[]): Promise<readonly Finding[]> {
    const listed = await this.#list();
    const streams = (listed ?? logs.map((log) => streamOfLog(this.#names, log))).filter(
      (each) => each !== this.#stream,
    );
    const findings = await Promise.all(streams.toSorted().map((stream) => this.#check(stream)));
    const faults = findings.filter(({ status }) => status !== "ok");
    const healthy = findings.length - faults.length;
    return healthy === 0 ? faults : [...faults, judged("log", `other streams without a fault: ${healthy}`)];
  }

  async #check(stream: string): Promise<Finding> {
    try {
      return this.#judge(stream, await this.#info(stream));
    } catch (error) {
      return await this.#unread(stream, error);
    }
  }

  /** Resolves to the tree's streams, or to null if the user may not ask or JetStream has no leader. */
  #list(): Promise<readonly string[] | null> {
    this.#listing ??= this.#readNames().catch(() => null);
    return this.#listing;
  }

  async #readNames(): Promise<readonly string[]> {
    const subject = logSubject(this.#names, ">");
    const names: string[] = [];
    for (;;) {
      const page = await this.#ask<StreamNames>("STREAM.NAMES", JSON.stringify({ subject, offset: names.length }));
      const streams = page.streams ?? [];
      names.push(...streams);
      if (streams.length === 0 || names.length >= page.total) return names;
    }
  }

  /** Returns nothing for a user who may not ask, and for an account without a limit. */
  async storage(): Promise<readonly Finding[]> {
    const account = await this.#ask<AccountInfo>("INFO").catch(() => null);
    if (account === null) return [];
    const cure = "raise the account's storage limit (max_file): a full log accepts no decisions";
    return Object.entries({ "the account": account, ...account.tiers })
      .filter(([, { limits }]) => limits.max_storage > 0)
      .map(([name, { storage, limits }]) => {
        const found = `${name}: ${formatBytes(storage)} of ${formatBytes(limits.max_storage)} used`;
        return judged("storage", found, [storage > NEARLY_FULL * limits.max_storage, "warn", cure]);
      });
  }

  async clock(): Promise<Finding> {
    const cure = "give --monitor http://HOST:8222";
    const finding = await this.#readClock().catch(() => null);
    return finding ?? { check: "clock", status: "skip", found: "the server has not reported its time", cure };
  }

  /** Version 2.9 tells only the times of records, so the holder's next one is awaited. */
  async #readClock(): Promise<Finding | null> {
    const deadlineMs = Date.now() + this.#options.timeoutMs;
    for (let before = { askedMs: 0, sequence: Infinity }; Date.now() < deadlineMs; await sleep(POLL_MS)) {
      const askedMs = Date.now();
      const { ts, state } = await this.#info();
      if (ts !== undefined) return checkClock({ serverMs: Date.parse(ts), fromMs: askedMs, untilMs: Date.now() });
      if (state.last_seq > before.sequence)
        return checkClock({ serverMs: Date.parse(state.last_ts), fromMs: before.askedMs, untilMs: Date.now() });
      before = { askedMs, sequence: state.last_seq };
    }
    return null;
  }

  async #unread(stream: string, error: unknown): Promise<Finding> {
    const why = textOf(error);
    if (codeOf(error).startsWith("LOG_")) {
      return { check: "log", status: "fail", found: why, cure: "do not delete the stream: it holds other data" };
    }
    const isLocal = this.#options.apiPrefix === DEFAULT_API_PREFIX;
    if (isNoResponders(error) && !isLocal) {
      const cure = "check the domain's name, its servers, and the leaf node's link to them";
      return { check: "log", status: "fail", found: `no server answers at ${this.#options.apiPrefix}`, cure };
    }
    if (isLocal && this.#connection.info?.jetstream !== true && !why.includes("stream not found")) {
      return NO_JETSTREAM;
    }
    const found = `${stream}: ${why}`;
    if (this.#connection.info?.cluster !== undefined && /timeout|unavailable|offline/.test(why)) {
      // Only a cluster with a majority lists streams, or reports one as offline.
      const hasMajority = why.includes("offline") || (await this.#list()) !== null;
      const cure = hasMajority ? SERVER_DOWN : `${NO_MAJORITY}. A stream with one copy also needs its own server`;
      return { check: "log", status: "warn", found, cure };
    }
    const cure = "if the root keeps its log on JetStream: start it, and run this with its credentials";
    return { check: "log", status: "skip", found, cure };
  }

  #judge(stream: string, { config, state, cluster }: StreamInfo): Finding {
    const offline = silentServers(cluster);
    const isStuck = !hasQuorum(config.num_replicas, cluster);
    const isLimited = Math.max(config.max_msgs, config.max_msgs_per_subject, config.max_age) > 0;
    const hasSize = config.max_bytes > 0;
    const isExposed = this.#connection.info?.cluster !== undefined && config.num_replicas < SAFE_REPLICAS;
    const size = `${formatBytes(state.bytes)}${hasSize ? ` of ${formatBytes(config.max_bytes)}` : ""}`;
    return judged(
      "log",
      `${stream}: ${size}, replicas: ${config.num_replicas}`,
      [isLimited, "fail", "remove the stream's limits on age and messages: the log truncates itself"],
      [hasSize && config.discard !== "new", "fail", "set the stream's discard policy to new: it drops needed records"],
      [config.retention !== "limits", "fail", "the stream drops records that were read: its retention must be limits"],
      [isStuck, "fail", NO_MAJORITY],
      [config.storage !== "file", "warn", "the stream is in memory, and is lost when its servers stop"],
      [hasSize && state.bytes > NEARLY_FULL * config.max_bytes, "warn", "raise max_bytes: a full log accepts nothing"],
      [offline.length > 0, "warn", `bring ${offline.join(" and ")} back: the log needs a majority of its replicas`],
      [isExposed, "warn", `it does not survive the loss of a server: ${replicateCommand(stream)}`],
    );
  }

  #info(stream = this.#stream): Promise<StreamInfo> {
    return this.#ask(`STREAM.INFO.${stream}`);
  }

  async #ask<Answer>(what: string, body = ""): Promise<Answer> {
    const { apiPrefix, timeoutMs } = this.#options;
    const message = await this.#connection.request(`${apiPrefix}.${what}`, body, { timeout: timeoutMs });
    const answer = message.json<Answer & Pick<StreamInfo, "error">>();
    if (answer.error !== undefined) throw new Error(answer.error.description);
    return answer;
  }
}
