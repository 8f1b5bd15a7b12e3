/** Checks of JetStream and of the stream that holds the root's log. They only read. */
import { setTimeout as sleep } from "node:timers/promises";
import type { NatsConnection } from "@nats-io/transport-node";
import { textOf } from "../../mishaps.js";
import { formatBytes } from "../format.js";
import { type Finding, judged } from "./finding.js";
import { checkClock } from "./servers.js";

interface StreamInfo {
  readonly error?: { readonly description: string };
  /** The server's time, from version 2.10 on. */
  readonly ts?: string;
  readonly config: Readonly<Record<"num_replicas" | "max_msgs" | "max_bytes" | "max_age", number>>;
  readonly state: { readonly bytes: number; readonly last_seq: number; readonly last_ts: string };
  readonly cluster?: { readonly leader?: string; readonly replicas?: readonly Replica[] };
}

/** One besides the leader. */
interface Replica {
  readonly name: string;
  readonly current: boolean;
  readonly offline?: boolean;
  /** Since it was last heard, nanoseconds; 0 for never. */
  readonly active: number;
}

interface AccountInfo {
  readonly storage: number;
  readonly limits: { readonly max_storage: number };
}

const POLL_MS = 100;
/** Replicas answer their leader each second. */
const SILENT_NS = 3e9;
const NO_MAJORITY = "start the servers that are down: JetStream needs a majority, and some seconds to elect a leader";

export class StreamChecks {
  readonly #connection: NatsConnection;
  readonly #stream: string;
  readonly #timeoutMs: number;

  constructor(connection: NatsConnection, stream: string, timeoutMs: number) {
    this.#connection = connection;
    this.#stream = stream;
    this.#timeoutMs = timeoutMs;
  }

  async log(): Promise<Finding> {
    if (this.#connection.info?.jetstream !== true)
      return {
        check: "log",
        status: "warn",
        found: "the server has no JetStream",
        cure: "start it with -js, unless the root uses Raft or no log",
      };
    try {
      return this.#judge(await this.#info());
    } catch (error) {
      return this.#unread(textOf(error));
    }
  }

  /** Nothing for a user who may not ask, and for an account without a limit. */
  async storage(): Promise<readonly Finding[]> {
    const account = await this.#ask<AccountInfo>("INFO").catch(() => null);
    if (account === null || account.limits.max_storage <= 0) return [];
    const [used, max] = [account.storage, account.limits.max_storage];
    const cure = "raise max_file of the account: a full log decides nothing";
    return [judged("storage", `${formatBytes(used)} of ${formatBytes(max)} used`, [used > 0.8 * max, "warn", cure])];
  }

  async clock(): Promise<Finding> {
    const cure = "give --monitor http://HOST:8222";
    return (
      (await this.#readClock().catch(() => null)) ?? {
        check: "clock",
        status: "skip",
        found: "the server has not told its time",
        cure,
      }
    );
  }

  /** Version 2.9 tells only the times of records, so the holder's next one is awaited. */
  async #readClock(): Promise<Finding | null> {
    const deadlineMs = Date.now() + this.#timeoutMs;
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

  #unread(why: string): Finding {
    const found = `${this.#stream}: ${why}`;
    if (this.#connection.info?.cluster !== undefined && /timeout|unavailable|offline/.test(why))
      return { check: "log", status: "warn", found, cure: NO_MAJORITY };
    const cure = "if the root keeps its log on JetStream: start it, and run this with its credentials";
    return { check: "log", status: "skip", found, cure };
  }

  #judge({ config, state, cluster }: StreamInfo): Finding {
    const offline = (cluster?.replicas ?? []).filter(isAway).map(({ name }) => name);
    const isStuck = config.num_replicas > 1 && (!cluster?.leader || offline.length >= config.num_replicas / 2);
    const isLimited = Math.max(config.max_msgs, config.max_bytes, config.max_age) > 0;
    const isExposed = this.#connection.info?.cluster !== undefined && config.num_replicas < 3;
    return judged(
      "log",
      `${this.#stream}: ${formatBytes(state.bytes)}, replicas: ${config.num_replicas}`,
      [isLimited, "fail", "remove the stream's limits of age, bytes and messages: the log shortens itself"],
      [isStuck, "fail", NO_MAJORITY],
      [offline.length > 0, "warn", `bring ${offline.join(" and ")} back: the log needs a majority of its replicas`],
      [isExposed, "warn", `it does not survive the loss of a server: nats stream edit ${this.#stream} --replicas 3`],
    );
  }

  #info(): Promise<StreamInfo> {
    return this.#ask(`STREAM.INFO.${this.#stream}`);
  }

  async #ask<Answer>(what: string): Promise<Answer> {
    const message = await this.#connection.request(`$JS.API.${what}`, "", { timeout: this.#timeoutMs });
    const answer = message.json<Answer & Pick<StreamInfo, "error">>();
    if (answer.error !== undefined) throw new Error(answer.error.description);
    return answer;
  }
}

/** A server that was killed is not called offline for minutes. */
function isAway({ offline = false, current, active }: Replica): boolean {
  return offline || active > SILENT_NS || (active === 0 && !current);
}
