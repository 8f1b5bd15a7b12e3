/** The logs in JetStream that `restore` and `accept-loss` create, and the flags for their streams. */
import type { StreamPolicy } from "../../log/jet-stream-api.js";
import { jetStreamLogWith } from "../../log/jet-stream-log.js";
import { StreamReplication } from "../../log/jet-stream-replication.js";
import type { Log } from "../../log/log.js";
import { present } from "../../operations/observe/params.js";
import type { Transport } from "../../tree/transport/transport.js";
import { integerVariable } from "../environment.js";
import { TEXT, wholeNumber } from "../usage.js";
import { JET_STREAM_OPTIONS, jetStreamAddressOf } from "./shared.js";

export const STREAM_OPTIONS = { ...JET_STREAM_OPTIONS, replicas: TEXT, "stream-bytes-max": TEXT } as const;

export const STREAM_HELP = `  --replicas N         FRACTAL_TREE_REPLICAS   the servers that store each record. Default: 3 in a cluster, else 1
  --stream-bytes-max N                         the size limit of the stream, which hosted accounts require
  --domain NAME, --api-prefix SUBJECT          the JetStream domain or API prefix`;

type StreamFlags = { readonly [Name in keyof typeof STREAM_OPTIONS]?: string | undefined };

/** @throws UsageError, InvalidOptionError */
export function targetLogs(transport: Transport, flags: StreamFlags, usage: string): Log {
  const replicas = wholeNumber("replicas", flags.replicas, usage) ?? integerVariable("FRACTAL_TREE_REPLICAS", usage);
  const streamBytesMax = wholeNumber("stream-bytes-max", flags["stream-bytes-max"], usage);
  const options = { ...present({ replicas, streamBytesMax }), ...jetStreamAddressOf(flags) };
  return jetStreamLogWith(policyOf(new StreamReplication(replicas)), transport, options);
}

function policyOf(replication: StreamReplication): StreamPolicy {
  return {
    inspected: (stream, state) => {
      const warning = replication.takeWarning(stream, state);
      if (warning !== null) console.error(`warning: ${warning}`);
    },
    assertKept: () => {},
    progressed: () => {},
    unanswered: () => {},
  };
}
