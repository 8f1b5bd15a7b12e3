/** The configuration of a log's stream: what a new stream gets, and what an existing one must have to be read. */
import { LogTooNewError, LogUnavailableError } from "../base/errors.js";
import { logOfSubject, logSubject, type Names, streamOfLog } from "../tree/protocol/subjects.js";
import { SAFE_REPLICAS } from "./jet-stream-cluster.js";

export interface StreamPlan {
  readonly stream: string;
  /** The subject of a new stream. */
  readonly subject: string;
  /** Undefined means three, or one where the server or the account offers no more. */
  readonly replicas: number | undefined;
  readonly bytesMax: number | undefined;
}

export interface StreamConfig {
  readonly description?: string;
  readonly subjects?: readonly string[];
  readonly num_replicas: number;
  readonly max_bytes: number;
}

/**
 * The version of the stream's layout; records carry a version of their own. The mark is in the description, because
 * streams have no metadata before nats-server 2.10. A stream without the mark has format 1.
 */
const FORMAT = 1;
const MARK = /^fractal-tree log, format (\d+)/;

export function configOf({ stream, subject, replicas = SAFE_REPLICAS, bytesMax = -1 }: StreamPlan): object {
  return {
    name: stream,
    description: `fractal-tree log, format ${FORMAT}`,
    subjects: [subject],
    retention: "limits",
    discard: "new",
    storage: "file",
    num_replicas: replicas,
    max_consumers: -1,
    max_msgs: -1,
    max_bytes: bytesMax,
    max_age: 0,
  };
}

/**
 * Checks that an existing stream stores this log in a known format. The name alone does not prove that: it joins
 * namespace, tree and log with dashes, which each of them may contain. The subject joins them with dots.
 *
 * @throws LogUnavailableError, LogTooNewError
 */
export function assertStreamOfLog({ description = "", subjects = [] }: StreamConfig, names: Names, log: string): void {
  const [subject = ""] = subjects;
  if (subject.slice(0, subject.lastIndexOf(".")) !== logSubject(names, log)) throw foreignStream(subject, names, log);
  const format = Number(MARK.exec(description)?.[1] ?? FORMAT);
  if (format > FORMAT) throw new LogTooNewError(log, "a stream", format);
}

function foreignStream(subject: string, names: Names, log: string): LogUnavailableError {
  const wanted = `the tree ${names.namespace}/${names.tree} needs the stream ${streamOfLog(names, log)}`;
  const other = logOfSubject(subject);
  const owner =
    other === null
      ? `has the subject "${subject}" and stores no log`
      : `stores the log ${other.log} of the tree ${other.namespace}/${other.tree}`;
  const remedy = "choose another namespace or tree name, or use another NATS account";
  return new LogUnavailableError(log, `${wanted}, which ${owner}`, remedy);
}
