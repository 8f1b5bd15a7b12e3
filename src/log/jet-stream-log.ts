/** Logs on JetStream, the storage of NATS servers: one stream for each, replicated if wanted. */
import { InvalidOptionError } from "../base/errors.js";
import { delay, known, positiveInteger } from "../base/option-checks.js";
import type { Clock, Random } from "../base/time/clock.js";
import { realClock } from "../base/time/real-clock.js";
import { apiPrefixOf, type JetStreamAddress } from "../tree/transport/jet-stream-prefix.js";
import { type Transport, connectionPlaceholder } from "../tree/transport/transport.js";
import type { JetStreamConnection, StreamPolicy } from "./jet-stream-api.js";
import type { Log } from "./log.js";
import { OpenJetStreamLog } from "./open-jet-stream-log.js";

export interface JetStreamLogOptions extends JetStreamAddress {
  /**
   * How many servers store each record, 1 to 5. With 3, one of them may fail. Applies when a stream is created.
   * @default 3, or 1 on a single server or an account that offers no tier for 3
   */
  readonly replicas?: number;
  /**
   * The size limit of each stream in bytes, which hosted accounts require. Allow at least eight times the log's state: a full
   * stream accepts no decisions. Applies when a stream is created. @default no limit
   */
  readonly streamBytesMax?: number;
  /**
   * How long the leader may be silent before it is suspected, in milliseconds; the same in all processes.
   * @default 3_000
   */
  readonly silenceMs?: number;
  /** How long a silent process keeps its locks and tasks, in milliseconds. @default 30_000 */
  readonly leaseMs?: number;
  /** The source of time and timers, which tests replace with a virtual clock. @default the process's real time */
  readonly clock?: Clock;
  /** The source of random numbers for ids and jitter, which tests replace with a seeded one. @default Math.random */
  readonly random?: Random;
}

/** Shorter silences would be those of a busy server. */
const SILENCE_MIN_MS = 300;

/** The header that the server adds to a message of a stream. */
const STREAM_OVERHEAD_BYTES = 1_024;

/** Catches a size that was meant in megabytes. */
const STREAM_BYTES_MIN = 1_000_000;

const OPTIONS = [
  "replicas",
  "streamBytesMax",
  "domain",
  "apiPrefix",
  "silenceMs",
  "leaseMs",
  "clock",
  "random",
] as const;

/**
 * Keeps logs in JetStream, on nats-server 2.9 or newer that runs with `-js`. Streams are named after tree and log, and are made
 * when they are needed.
 *
 * @param transport from `connectNats()` or `natsTransport()`; it stays the caller's
 * @throws InvalidOptionError
 * @example
 * ```ts
 * const transport = await connectNats({ servers: "nats://127.0.0.1:4222", tree: "shop" });
 * for await (const term of elect("billing", { log: jetStreamLog(transport) })) {
 *   console.log(`term ${term.number}`);
 *   break;
 * }
 * ```
 */
export function jetStreamLog(transport: Transport, options: JetStreamLogOptions = {}): Log {
  return jetStreamLogWith(undefined, transport, options);
}

/** Like `jetStreamLog`, with the policy of an application. */
export function jetStreamLogWith(
  policy: StreamPolicy | undefined,
  transport: Transport,
  options: JetStreamLogOptions,
): Log {
  known("options", options, OPTIONS);
  const { replicas, streamBytesMax, silenceMs = 3_000, leaseMs = 30_000 } = options;
  const { clock = realClock, random = Math.random } = options;
  if (replicas !== undefined && positiveInteger("replicas", replicas) > 5) {
    throw new InvalidOptionError("replicas", replicas, "1 to 5");
  }
  if (streamBytesMax !== undefined && positiveInteger("streamBytesMax", streamBytesMax) < STREAM_BYTES_MIN) {
    throw new InvalidOptionError("streamBytesMax", streamBytesMax, `a number of bytes >= ${STREAM_BYTES_MIN}`);
  }
  if (delay("silenceMs", silenceMs) < SILENCE_MIN_MS) {
    throw new InvalidOptionError("silenceMs", silenceMs, `>= ${SILENCE_MIN_MS}`);
  }
  const apiPrefix = apiPrefixOf(options);
  const shared = { transport, connection: connectionOf(transport), apiPrefix, replicas, streamBytesMax, silenceMs };
  return {
    silenceMs,
    leaseMs: delay("leaseMs", leaseMs),
    get recordBytesMax() {
      return transport.maxPayloadBytes - STREAM_OVERHEAD_BYTES;
    },
    open: (name, reader) => new OpenJetStreamLog({ ...shared, name, reader, clock, random, policy }),
  };
}

function connectionOf(transport: Transport): JetStreamConnection {
  const { connection } = transport as { readonly connection?: Partial<JetStreamConnection> };
  if (typeof connection?.request === "function") return connection as JetStreamConnection;
  const given = typeof transport.onConnection === "function" ? transport : connectionPlaceholder(transport);
  throw new InvalidOptionError("transport", given, "one that connectNats() or natsTransport() made");
}
