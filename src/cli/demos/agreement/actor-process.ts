/** One actor as a process: `node actor-process.js '<Part>'`, forked by the demo. */
import { connectNats, jetStreamLog } from "../../../nats.js";
import { endWithDemo, tellDemo } from "../forking.js";
import { stand, type Task, Writer } from "./actors.js";

/** What it is told when it is started. */
export interface Part {
  readonly name: string;
  /** Null for a candidate. */
  readonly task: Task | null;
  readonly servers: string;
  readonly tree: string;
  /** Of the counter. */
  readonly url: string;
}

/** Silence after which the root is doubted, and how long a silent process keeps its locks, milliseconds. */
const REMOTE_SILENCE_MS = 1_000;
const REMOTE_LEASE_MS = 5_000;

endWithDemo();

const { name, task, servers, tree, url } = JSON.parse(process.argv[2] ?? "") as Part;
const transport = await connectNats({ servers, tree });
if (task === null) {
  const log = jetStreamLog(transport, { silenceMs: REMOTE_SILENCE_MS });
  await stand({ name, transport, log, leaseMs: REMOTE_LEASE_MS, tell: tellDemo });
} else {
  await new Writer({ name, transport, url, task, tell: tellDemo }).run();
}
