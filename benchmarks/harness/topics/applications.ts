/** The performance page on applications of `startApp`. */
import { DEFAULT_WORKER, perJob } from "../../app/throughput.js";
import { compared, type Figure, named, type Topic } from "./topic.js";

function ofStartApp(label: string, reading: string, variants: Readonly<Record<string, string>> = {}): Figure {
  return compared(label, "startApp", reading, variants);
}

/** The labels and variants of a peer that gets one call for 1,000 jobs, and one for each. */
function bothWays(peer: string, variant = peer): Record<string, string> {
  return { [peer]: variant, [perJob(peer)]: perJob(variant) };
}

const GRAPHILE = bothWays("Graphile Worker", "Graphile Worker without batching");
const OTHER_KILLS = {
  "of a standby": "standby killed",
  "behind a pooler": "root killed behind a pooler",
  frozen: "root frozen",
};

function ofDistance(label: string, reading: string, ...variants: readonly string[]): Figure {
  return compared(label, "PostgreSQL", reading, named(...variants));
}

export const APPLICATIONS: Topic = {
  title: "Applications",
  benchmarks: [
    {
      name: "app",
      answer:
        "Workflows are several times faster than in DBOS. Tasks are slower and mostly cost more CPU time than in pg-boss and Graphile Worker, but usually win if those get a call for each job. NATS brings no clear gain in latency or throughput.",
      method:
        'Each product has two processes on the same cores, and CPU time includes PostgreSQL\'s. The replicas call `create` for each task. A peer gets 1,000 jobs in one call, or "per job" one call for each. Tuned replicas have 100 slots and a prefetch of 400, and the peers then fetch in batches.',
      figures: [
        ofStartApp("Workflow steps, two replicas", "workflow steps", named("DBOS")),
        ofStartApp("Tasks in bulk, tuned", "tasks in bulk", { ...bothWays("pg-boss"), ...bothWays("Graphile Worker") }),
        compared("Tasks in bulk, default options", DEFAULT_WORKER, "tasks in bulk"),
        ofStartApp("CPU for a task, one every 50 ms", "one task at a time, CPU per task", GRAPHILE),
        ofStartApp("CPU for a task of 50 ms, 10 slots each", "50 ms tasks in 10 slots, CPU per task", GRAPHILE),
        ofStartApp("CPU for a task in bulk, tuned", "tasks in bulk, CPU per task", bothWays("pg-boss")),
        ofStartApp("Its database traffic", "tasks in bulk, bytes per task", bothWays("pg-boss")),
        ofStartApp("CPU for a task with a 10 kB input, tuned", "10 kB inputs, CPU per task", bothWays("pg-boss")),
        compared(
          "Bytes that 16 replicas read for such a task",
          "16 replicas",
          "10 kB task, bytes from the database",
          named("3 replicas"),
        ),
        compared("Actor events, 250 in flight", "PostgreSQL, 2 replicas", "actor events", {
          "with NATS": "NATS, 2 replicas",
          "5 replicas": "PostgreSQL, 5 replicas",
          "5 with NATS": "NATS, 5 replicas",
        }),
        compared("Longest wait for a call in a rolling deploy", "PostgreSQL", "deploy, longest wait", {
          "with NATS": "NATS",
          "on JetStream": "JetStream",
        }),
        compared("From `kill -9` of the root until all actors answer", "root killed", "events resume", OTHER_KILLS),
        compared("The same until an interrupted task runs again", "root killed", "interrupted task runs again"),
        ofStartApp("An idle replica's share of a core", "idle, CPU"),
        ofStartApp("From process start to the first answer", "first answer", named("bare Node")),
        compared("CPU of a new process that stores one task", "connectApp", "first enqueue, CPU", named("pg-boss")),
      ],
    },
    {
      name: "gateway",
      answer:
        "Streaming needs few commits. A chunk takes a little over twice as long to another replica as in a bare server.",
      method:
        "An actor on PostgreSQL streams a chat answer of 300 tokens. The bare servers use `node:http`, and relay with `pg` or the NATS client.",
      figures: [
        compared("Commits for one answer", "gateway", "one answer, commits", named("a commit per token")),
        ...["PostgreSQL", "NATS"].map((transport) =>
          compared(
            `A chunk to another replica through ${transport}, p50`,
            "gateway",
            `relay through ${transport}, p50`,
            named("bare"),
          ),
        ),
      ],
    },
    {
      name: "live",
      answer:
        "A local event costs two to three times as much as in plain XState. Remote events are faster than in socket.io, but broadcasts are slower, and cost three times the CPU time.",
      method: "Replicas use PostgreSQL without NATS, and socket.io its PostgreSQL adapter.",
      figures: [
        compared("CPU for a local event", "live actors", "local event, CPU", named("XState")),
        compared("Events to another replica, 100 in flight", "live actors", "remote events, rate", {
          "socket.io": "serverSideEmitWithAck",
        }),
        compared("CPU for a broadcast to 25 sockets", "rooms", "broadcast, CPU", named("socket.io")),
        compared("Broadcasts, 100 in flight", "rooms", "broadcasts, rate", named("socket.io")),
        compared("The same with NATS", "rooms on NATS", "broadcasts, rate", named("socket.io on Redis")),
        compared("Their delay while the root is killed, p99", "rooms", "delay during a kill, p99", named("socket.io")),
        compared("CPU when 100,000 actors reconnect", "ten times as many", "reconnects, CPU", {
          "10,000 actors": "live actors",
        }),
      ],
    },
    {
      name: "distance",
      answer:
        "Workflows take far fewer trips than in DBOS. Tasks and starts take more than in the job queues. An idle replica reads as much among sixteen as among two.",
      method:
        "A proxy delays PostgreSQL. Multiply the trips by your round-trip time. Single calls often take a trip more.",
      figures: [
        ofDistance("Ten workflow steps", "steps", "DBOS"),
        ofDistance("`tasks.create`", "create", "pg-boss", "Graphile Worker"),
        ofDistance("`tasks.create`, 20 a second", "steady-create", "pg-boss"),
        ofDistance("A restart", "start", "DBOS", "pg-boss", "Graphile Worker"),
        [
          "Read by each of 2 idle replicas",
          "PostgreSQL, 2 idle, bytes read each",
          { sent: "PostgreSQL, 2 idle, bytes sent each", "read among 16": "PostgreSQL, 16 idle, bytes read each" },
        ],
      ],
    },
  ],
};
