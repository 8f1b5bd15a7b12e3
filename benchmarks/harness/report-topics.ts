/** The content of the performance page: each benchmark's method in brief, and the rows that the page quotes. */
import { perJob } from "../app/throughput.js";
import { goodputCase, toCurve } from "../overload/curve.js";
import type { Row } from "./rows.js";

/** A label for readers, the `case` of a saved row, and the cases that it is compared with, by their labels. */
export type Figure = readonly [label: string, row: string, others?: Readonly<Record<string, string>>];

export interface Summary {
  /** The benchmark's name on the command line. */
  readonly name: string;
  readonly method: string;
  readonly figures: readonly Figure[];
  /** An SVG, which is saved beside the page under the benchmark's name. */
  readonly picture?: { readonly description: string; readonly draw: (rows: readonly Row[]) => string };
}

export interface Topic {
  readonly title: string;
  readonly benchmarks: readonly Summary[];
}

/** A reading of the benchmark `overload`, compared with the same reading of other variants. */
function underOverload(label: string, reading: string, own: string, others: readonly string[] = []): Figure {
  return [label, `${own}, ${reading}`, Object.fromEntries(others.map((other) => [other, `${other}, ${reading}`]))];
}

function withDefaultOptions(label: string, load: number, handlers = "shared connections"): Figure {
  const rowOf = (library: string): string => `${library}, ${handlers}, ${goodputCase(load)}`;
  const peers = { Moleculer: rowOf("Moleculer"), "NATS queue group": rowOf("NATS queue group") };
  return [label, rowOf("fractal-tree"), peers];
}

function withSignal(label: string, load: number): Figure {
  const rowOf = (handlers: string): string => `fractal-tree, ${handlers}, ${goodputCase(load)}`;
  return [label, rowOf("obey their signal"), { "on a `pg` pool": rowOf("obey their signal on a pg pool") }];
}

const OVERLOADED_PEERS = ["Moleculer", "Moleculer with a queue of 20", "NATS queue group"];

/** A reading of `startApp`, compared with the same reading of other variants, by their labels. */
function ofStartApp(label: string, reading: string, variants: Readonly<Record<string, string>> = {}): Figure {
  const others = Object.entries(variants);
  return [
    label,
    `startApp, ${reading}`,
    Object.fromEntries(others.map(([name, variant]) => [name, `${variant}, ${reading}`])),
  ];
}

/** The labels and variants of a peer that gets one call for 1,000 jobs, and one for each. */
function bothWays(peer: string, variant = peer): Record<string, string> {
  return { [peer]: variant, [perJob(peer)]: perJob(variant) };
}

/** A row of `distance` on PostgreSQL alone, compared with these variants. */
function ofDistance(label: string, row: string, ...variants: readonly string[]): Figure {
  return [label, `PostgreSQL, ${row}`, Object.fromEntries(variants.map((variant) => [variant, `${variant}, ${row}`]))];
}

/** A reading of `supervision` at both of its sizes, compared with the peers. */
function ofSupervision(label: string, reading: string): readonly Figure[] {
  return ["10,000", "100,000"].map((size) => {
    const caseOf = (system: string): string => `${system}, ${size} children, ${reading}`;
    const peers = { "Erlang/OTP": caseOf("Erlang/OTP"), XState: caseOf("XState") };
    return [`${label}, among ${size}`, caseOf("fractal-tree"), peers];
  });
}

export const TOPICS: readonly Topic[] = [
  {
    title: "Applications",
    benchmarks: [
      {
        name: "app",
        method:
          'Two replicas create and run the work, on PostgreSQL alone unless a row names NATS. Each alternative also has two processes. CPU time for tasks and for idle replicas includes PostgreSQL\'s. The replicas call `create` for each task. A peer gets up to 1,000 jobs in one call, or "per job" one call for each. Only Graphile Worker deletes finished jobs. "One at a time" means a task every 50 ms. For bulk tasks and 10 kB inputs, the replicas have 100 slots and a prefetch of 400, pg-boss fetches batches of 1,000, and Graphile Worker has a local queue of 500. Its table then has no autovacuum, because statistics of the empty table slow its batches. In the other rows, Graphile Worker fetches single jobs, and its concurrency equals the slots. During the deploy, three replicas make 116 calls a second. More replicas add no cores. It takes twenty minutes.',
        figures: [
          ofStartApp("Workflow steps, 2 replicas", "workflow steps", { DBOS: "DBOS" }),
          ofStartApp("Tasks enqueued in bulk and completed, 2 replicas", "tasks in bulk", {
            ...bothWays("pg-boss"),
            ...bothWays("Graphile Worker"),
          }),
          ofStartApp("The same with ids", "tasks in bulk with ids"),
          ofStartApp("Checkpoints in one task", "checkpoints in one task", { DBOS: "DBOS" }),
          ...[
            ["CPU for a task, one at a time", "one task at a time"],
            ["CPU for a task of 50 ms, 10 slots each", "50 ms tasks in 10 slots"],
            ["CPU for a task of 50 ms, 100 slots each", "50 ms tasks in 100 slots"],
          ].map(([label = "", load]) =>
            ofStartApp(label, `${load}, CPU per task`, bothWays("Graphile Worker", "Graphile Worker without batching")),
          ),
          ...[
            ["CPU for a task in bulk", "tasks in bulk, CPU"],
            ["Its SQL statements", "tasks in bulk, statements"],
            ["Its bytes to and from the database", "tasks in bulk, bytes"],
            ["CPU for a task with a 10 kB input", "10 kB inputs, CPU"],
            ["Its SQL statements", "10 kB inputs, statements"],
            ["Its bytes to and from the database", "10 kB inputs, bytes"],
          ].map(([label = "", reading]) => ofStartApp(label, `${reading} per task`, bothWays("pg-boss"))),
          [
            "Bytes from the database for that task, 16 replicas",
            "16 replicas, 10 kB task, bytes from the database",
            { "3 replicas": "3 replicas, 10 kB task, bytes from the database" },
          ],
          ofStartApp("From a commit to the task's handler, p50", "commit to handler, p50"),
          ...["actor events", "tasks"].map((load): Figure => [
            `250 ${load} in flight, 2 replicas`,
            `PostgreSQL, 2 replicas, ${load}`,
            {
              "with NATS": `NATS, 2 replicas, ${load}`,
              "5 replicas": `PostgreSQL, 5 replicas, ${load}`,
              "5 with NATS": `NATS, 5 replicas, ${load}`,
            },
          ]),
          [
            "Longest wait for a call in a rolling deploy",
            "PostgreSQL, deploy, longest wait",
            { "with NATS": "NATS, deploy, longest wait", "on JetStream": "JetStream, deploy, longest wait" },
          ],
          [
            "From `kill -9` of the root until all actors answer",
            "root killed, events resume",
            { "of a standby": "standby killed, events resume" },
          ],
          [
            "The same until an interrupted task runs again",
            "root killed, interrupted task runs again",
            { "of a standby": "standby killed, interrupted task runs again" },
          ],
          ofStartApp("SQL statements of the busiest idle replica", "idle, statements"),
          ofStartApp("An idle replica's share of a core", "idle, CPU"),
          ofStartApp("CPU to start Node and import `fractal-tree/app`", "import, CPU", { "bare Node": "bare Node" }),
          ofStartApp("From process start to the first answer", "first answer", {
            "on a folder": "folder",
            "bare Node": "bare Node",
          }),
          [
            "CPU of a new process until `connectApp` has stored a task",
            "connectApp, first enqueue, CPU",
            { "pg-boss": "pg-boss, first enqueue, CPU" },
          ],
        ],
      },
      {
        name: "gateway",
        method:
          'Plain HTTP clients read a gateway\'s streams. An actor on PostgreSQL streams a chat answer of 300 tokens (1.4 kB) within a conversation of 47 kB. The "bare" servers write the same events with `node:http`, and relay them with `pg` or the NATS client.',
        figures: [
          ...[
            ["Commits for one answer", "commits"],
            ["Bytes to the browser for one answer", "bytes to the browser"],
          ].map(([label = "", row]): Figure => [
            label,
            `gateway, one answer, ${row}`,
            { "with a commit per token": `a commit per token, one answer, ${row}` },
          ]),
          ["Chunks delivered to 1,000 readers of one actor", "gateway, broadcast", { bare: "bare, broadcast" }],
          ...["PostgreSQL", "NATS"].map((transport): Figure => [
            `From \`emit\` to a reader on another replica through ${transport}, p50`,
            `gateway, relay through ${transport}, p50`,
            { bare: `bare, relay through ${transport}, p50` },
          ]),
          ["Heap for each of 10,000 idle connections", "gateway, idle, heap per connection"],
        ],
      },
      {
        name: "live",
        method:
          "Replicas use PostgreSQL without NATS, and socket.io its PostgreSQL adapter. The time to find actors includes reading each from another replica.",
        figures: [
          ["Heap for each of 20,000 live actors", "live actors, heap per actor", { XState: "XState, heap per actor" }],
          ["CPU of an idle replica with 20,000", "live actors, idle, CPU", { "with none": "no actors, idle, CPU" }],
          ["CPU time of a local event", "live actors, local event, CPU", { XState: "XState, local event, CPU" }],
          [
            "Answered events to another replica, 100 in flight",
            "live actors, remote events, rate",
            {
              "socket.io to a client": "emitWithAck, remote events, rate",
              "to a server": "serverSideEmitWithAck, remote events, rate",
            },
          ],
          ["Time to find 10,000 after a reconnect", "live actors, reconnects, until all are found"],
          ["Time to find 20,000 after a change of the root", "live actors, root change, until all are found"],
          [
            "CPU time of a broadcast to 25 sockets",
            "rooms, broadcast, CPU",
            { "socket.io": "socket.io, broadcast, CPU" },
          ],
          [
            "The same with NATS",
            "rooms on NATS, broadcast, CPU",
            { "socket.io on Redis": "socket.io on Redis, broadcast, CPU" },
          ],
          ["Broadcasts, 100 in flight", "rooms, broadcasts, rate", { "socket.io": "socket.io, broadcasts, rate" }],
          [
            "The same with NATS",
            "rooms on NATS, broadcasts, rate",
            { "socket.io on Redis": "socket.io on Redis, broadcasts, rate" },
          ],
          [
            "Broadcast delay while the root is killed, p99",
            "rooms, delay during a kill, p99",
            { "no kill": "rooms, delay without a kill, p99", "socket.io": "socket.io, delay during a kill, p99" },
          ],
          ["CPU time of 10,000 joins", "ten times as many, joins, CPU", { "1,000": "live actors, joins, CPU" }],
        ],
      },
      {
        name: "backlog",
        method:
          "One replica enqueues empty tasks and then runs them, so they pass through the backlog in PostgreSQL. CPU time is that of Node and PostgreSQL together. The large backlog has a million tasks, or ten million with `--long`, and the small one 100,000. It takes eight minutes.",
        figures: [
          [
            "CPU time to enqueue and run a task",
            "startApp, CPU per task",
            {
              "Graphile Worker with batching": "Graphile Worker with batching, CPU per task",
              without: "Graphile Worker without batching, CPU per task",
            },
          ],
          ...Object.entries({
            "CPU time for a task of the large backlog": "CPU per task",
            "The root's heap with that backlog": "heap of the root",
            "From `kill -9` of the root until that backlog is run again": "failover",
          }).map(([label, row]): Figure => [label, `large backlog, ${row}`, { small: `small backlog, ${row}` }]),
          ...Object.entries({
            "Heap with a million kept tasks, most of them copied in SQL": "heap",
            "A cold start with these": "cold start",
            "`stats()` with these": "stats()",
          }).map(([label, row]): Figure => [label, `many kept tasks, ${row}`, { "10,000": `few kept tasks, ${row}` }]),
          ["Heap with 500,000 retries, most of them copied", "many retries, heap", { "10,000": "few retries, heap" }],
          ["Longest wait of a second tenant's task behind that backlog", "second tenant, wait, worst"],
        ],
      },
      {
        name: "distance",
        method:
          "A proxy delays PostgreSQL and NATS. Multiply the trips by your round-trip time. Single calls show their shortest sample, and often take a trip more.",
        figures: [
          ofDistance("Event to another replica", "event", "minimum"),
          ofDistance("Ten workflow steps", "steps", "minimum", "DBOS"),
          ofDistance("`store.put`", "put", "NATS", "minimum"),
          ofDistance("`tasks.create`", "create", "NATS", "pg-boss", "Graphile Worker"),
          ofDistance("The same, 20 a second", "steady-create", "NATS", "pg-boss"),
          ofDistance("Until the handler, 10 kB", "handler-10kB", "pg-boss", "Graphile Worker"),
          ofDistance("Until the result", "result", "NATS", "minimum"),
          ofDistance("A restart", "start", "DBOS", "pg-boss", "Graphile Worker"),
          [
            "Read by each of 2 idle replicas",
            "PostgreSQL, 2 idle, bytes read each",
            Object.fromEntries(
              [4, 8, 16].map((count) => [`of ${count}`, `PostgreSQL, ${count} idle, bytes read each`]),
            ),
          ],
        ],
      },
    ],
  },
  {
    title: "Calls",
    benchmarks: [
      {
        name: "commands",
        method:
          "A parent calls a child in another process over NATS. The alternatives are `request()` of the same NATS client, and Moleculer with JSON.",
        figures: [
          [
            "Latency, 1 in flight, p50",
            "node.command(), 1 in flight, p50",
            { "NATS request": "request(), 1 in flight, p50", Moleculer: "Moleculer, 1 in flight, p50" },
          ],
          [
            "Calls, 128 in flight",
            "node.command(), 128 in flight, rate",
            { "NATS request": "request(), 128 in flight, rate", Moleculer: "Moleculer, 128 in flight, rate" },
          ],
        ],
      },
      {
        name: "fanout",
        method: "A parent sends one call to all of its children, and each child answers separately.",
        figures: [
          [
            "Answers from 10,000 children over NATS",
            "NATS, broadcast, 10000 children, completions",
            { "in memory": "memory, broadcast, 10000 children, completions" },
          ],
        ],
      },
      {
        name: "routes",
        method:
          "A client calls a pool of two members over NATS, with 128 calls in flight. The client, the root and each member are separate processes. CPU time includes the NATS server.",
        figures: [
          [
            "Calls to a direct pool",
            "direct pool, 128 in flight, rate",
            {
              "through the root": "pool through the root, 128 in flight, rate",
              "NATS queue group": "request() to a queue group, 128 in flight, rate",
            },
          ],
          [
            "CPU of the root, relative to the members",
            "direct pool, CPU of the root, of the members'",
            { "through the root": "pool through the root, CPU of the root, of the members'" },
          ],
        ],
      },
      {
        name: "overhead",
        method: "Sixteen nodes in four processes each run one handler at a time, which waits for a fixed time.",
        figures: [
          [
            "Time for a call whose handler waits 10 ms",
            "as commands, 10 ms tasks, time for each",
            { "function call": "called directly, 10 ms tasks, time for each" },
          ],
        ],
      },
      {
        name: "soak",
        method: "Calls run at half of the peak rate for 36 seconds, or for 30 minutes in a long run.",
        figures: [
          ["Calls lost", "lost commands"],
          ["Caller's heap, last third relative to first third", "heap of the caller, last third of first"],
        ],
      },
    ],
  },
  {
    title: "Tasks, workflows and workstreams",
    benchmarks: [
      {
        name: "tasks",
        method:
          "The queue is stored in JetStream and has its default options. BullMQ has one worker with a concurrency of 100, and gets its jobs through `addBulk`.",
        figures: [
          [
            "Tasks created, claimed and completed",
            "board, create + claim + complete, rate",
            { BullMQ: "BullMQ on Redis, create + claim + complete, rate" },
          ],
          [
            "Overhead on tasks of 10 ms",
            "board, 10 ms tasks on 16 workers, overhead",
            { "with prefetch 2": "board, 10 ms tasks on 16 workers, prefetch 2, overhead" },
          ],
        ],
      },
      {
        name: "workflows",
        method:
          "Each run has ten empty steps, and 100 runs are in flight. PostgreSQL has its default settings, including fsync. pg-boss is driven in batches, without its polling pauses.",
        figures: [
          [
            "Steps in a chain, in PostgreSQL",
            "PostgreSQL, chains",
            { DBOS: "DBOS, chains", "pg-boss": "pg-boss, chains" },
          ],
          ["Steps in a chain, in the root's store", "store, chains"],
        ],
      },
      {
        name: "actors",
        method:
          'Each event has an idempotency key, and is committed to PostgreSQL before it is answered. "By hand" is a transaction that locks a row, restores the XState actor and saves it.',
        figures: [
          [
            "Events of durable actors, 256 in flight",
            "PostgreSQL, 256 in flight, rate",
            { "by hand": "by hand, 256 in flight, rate", "one UPDATE": "bare UPDATE, 256 in flight, rate" },
          ],
          [
            "The same, one at a time",
            "PostgreSQL, 1 in flight, rate",
            { "one UPDATE": "bare UPDATE, 1 in flight, rate" },
          ],
          [
            "The same with 50 kB contexts, 64 in flight",
            "PostgreSQL, 50 kB contexts, 64 in flight, rate",
            {
              "by hand": "by hand, 50 kB contexts, 64 in flight, rate",
              "one UPDATE": "bare UPDATE, 50 kB contexts, 64 in flight, rate",
            },
          ],
          [
            "Events from a client over NATS, 64 in flight",
            "over NATS, 64 in flight, rate",
            { Restate: "Restate, 64 in flight, rate" },
          ],
          [
            "A host's memory with ten times as many sleeping actors",
            "many sleeping, the host's memory",
            { "a tenth of them": "few sleeping, the host's memory" },
          ],
          [
            "An actor invokes a task, from the event to the applied result",
            "invoking a task, 256 in flight, to the applied result",
            { DBOS: "DBOS, 256 in flight, to the applied result" },
          ],
        ],
      },
      {
        name: "workstreams",
        method: "A group is timed from its opening to its results, with the log in JetStream.",
        figures: [
          ["Overhead on 16 streams of 1 s", "JetStream, 16 streams of 1 s, overhead"],
          ["Time for 4 workspaces of 500 files", "JetStream, 4 workspaces of 500 files"],
        ],
      },
    ],
  },
  {
    title: "Locks and Raft",
    benchmarks: [
      {
        name: "agreement",
        method:
          "A child acquires and releases locks over NATS. JetStream has one replica on files and does not sync each write.",
        figures: [
          ["Latency to acquire and release a lock, p50", "lock on JetStream, 1 in flight, p50"],
          [
            "Separate locks, 128 in flight",
            "lock on JetStream, 128 in flight, rate",
            { etcd: "etcd's lock recipe, 128 in flight, rate" },
          ],
          [
            "One lock, 8 competing clients",
            "lock on JetStream, 8 contend, rate",
            { "JetStream KV": "compare-and-set on JetStream KV, 8 contend, rate" },
          ],
        ],
      },
      {
        name: "consensus",
        method:
          "Three Raft members store values of 256 bytes, and each commit waits for two disks. For failover, the leader's process is killed.",
        figures: [
          ["Latency of a change, p50", "Raft decisions, 1 in flight, p50"],
          ["Changes, 128 in flight", "Raft decisions, 128 in flight, rate", { etcd: "etcd, 128 in flight, rate" }],
          ["From a kill to the next commit, p50", "Raft, kill to first commit, p50"],
        ],
      },
    ],
  },
  {
    title: "Failure detection and large trees",
    benchmarks: [
      {
        name: "detection",
        method:
          "Detection is simulated in virtual time. The same traces are judged by a fixed 5-second timeout and by models of Moleculer's and Apache Pekko's default rules. A false death is a live child that is declared dead, and a child-hour is one child observed for an hour. Recovery, until the parent is `SYNCHRONIZED` again, is measured in real time.",
        figures: [
          [
            "From a kill to suspicion, p99",
            "fractal-tree, loss 0 %, 1-5 ms, no stalls: kill to suspect, p99",
            { Pekko: "Pekko φ 8, loss 0 %, 1-5 ms, no stalls: kill to suspect, p99" },
          ],
          [
            "From a kill to declared death, p99",
            "fractal-tree, loss 0 %, 1-5 ms, no stalls: kill to dead, p99",
            {
              "fixed timeout": "fixed 1 s / 5 s, loss 0 %, 1-5 ms, no stalls: kill to dead, p99",
              Moleculer: "Moleculer 10 s / 30 s, loss 0 %, 1-5 ms, no stalls: kill to dead, p99",
              Pekko: "Pekko φ 8, loss 0 %, 1-5 ms, no stalls: kill to dead, p99",
            },
          ],
          [
            "The same with 20% loss and 6 s pauses of all processes",
            "fractal-tree, loss 20 %, 1-5 ms, stalls 6 s of all: kill to dead, p99",
            {
              "fixed timeout": "fixed 1 s / 5 s, loss 20 %, 1-5 ms, stalls 6 s of all: kill to dead, p99",
              Moleculer: "Moleculer 10 s / 30 s, loss 20 %, 1-5 ms, stalls 6 s of all: kill to dead, p99",
              Pekko: "Pekko φ 8, loss 20 %, 1-5 ms, stalls 6 s of all: kill to dead, p99",
            },
          ],
          [
            "False deaths with 5 s pauses",
            "fractal-tree, loss 0 %, 1-5 ms, stalls 5 s: false deaths",
            {
              "fixed timeout": "fixed 1 s / 5 s, loss 0 %, 1-5 ms, stalls 5 s: false deaths",
              Moleculer: "Moleculer 10 s / 30 s, loss 0 %, 1-5 ms, stalls 5 s: false deaths",
              Pekko: "Pekko φ 8, loss 0 %, 1-5 ms, stalls 5 s: false deaths",
            },
          ],
          [
            "False deaths with 20% loss and 6 s pauses of all processes",
            "fractal-tree, loss 20 %, 1-5 ms, stalls 6 s of all: false deaths",
            {
              "fixed timeout": "fixed 1 s / 5 s, loss 20 %, 1-5 ms, stalls 6 s of all: false deaths",
              Moleculer: "Moleculer 10 s / 30 s, loss 20 %, 1-5 ms, stalls 6 s of all: false deaths",
              Pekko: "Pekko φ 8, loss 20 %, 1-5 ms, stalls 6 s of all: false deaths",
            },
          ],
          [
            "False suspicions with 5 s pauses",
            "fractal-tree, loss 0 %, 1-5 ms, stalls 5 s: false suspicions",
            { Pekko: "Pekko φ 8, loss 0 %, 1-5 ms, stalls 5 s: false suspicions" },
          ],
          ["Recovery of a killed child process, p99", "process, kill to SYNCHRONIZED, p99"],
          ["Recovery of a killed remote child that is restarted at once, p99", "remote, kill to SYNCHRONIZED, p99"],
        ],
      },
      {
        name: "recovery",
        method: "One of a parent's two child processes is killed, with default options, over NATS.",
        figures: [["From a crash until the parent is DEGRADED", "NATS, crash to DEGRADED, settled link"]],
      },
      {
        name: "heartbeats",
        method:
          "Messages are counted in a simulation of 20 children. CPU time is measured on 2,500 connections in one process.",
        figures: [
          ["Heartbeats on an idle connection", "adaptive, quiet links, signs of life"],
          ["CPU for 10,000 idle connections", "adaptive, quiet links, CPU per 10,000"],
        ],
      },
      {
        name: "nodes",
        method:
          "A tree is started in one process on the memory transport. The heap per leaf includes its share of the nodes above it.",
        figures: [
          ["Heap per leaf, 100,000 leaves", "100,000 leaves, heap per leaf"],
          ["Time until 100,000 leaves are ready", "100,000 leaves, creation to SYNCHRONIZED"],
          ["CPU of an idle tree of 10,000 leaves", "10,000 leaves, CPU of the idle tree"],
        ],
      },
      {
        name: "supervision",
        method:
          "One `one_for_one` supervisor has dynamic children in its own process. Erlang/OTP runs `gen_server`s under `simple_one_for_one`, on one scheduler that does not spin. XState's `spawn` supervises nothing, and its parents have 100 children each. Times are the CPU time of the whole process. Restarts, additions and calls run one at a time, and their figure is the median of five batches. A block is the CPU time of one event-loop iteration, with the garbage collector's threads. Its goal is at most 5 % of the start. The benchmark also measures restarts in bursts of 50, and 500 machine nodes with their events.",
        figures: [
          ...ofSupervision("CPU to start a child", "start"),
          ...ofSupervision("Heap per supervised child", "heap"),
          ...ofSupervision("CPU to restart a child", "restart"),
          ...ofSupervision("CPU to add and remove a child", "add and remove"),
          ...ofSupervision("CPU to stop a child with its supervisor", "stop"),
          ...ofSupervision("CPU to call a child", "call"),
          [
            "Longest block of the event loop while 10,000 listed children start",
            "one list, 10,000 children, longest block",
          ],
          [
            "CPU for a `sendParent` into a context of 600 kB",
            "parent with a context of 600 kB, sendParent",
            { "600 B": "parent with a context of 600 B, sendParent" },
          ],
        ],
      },
    ],
  },
  {
    title: "Recipes",
    benchmarks: [
      {
        name: "recipes",
        method:
          "One replica creates and runs empty tasks, with 1,000 tasks in flight. Its CPU time includes PostgreSQL's. The broadcasts go to rooms of 25 WebSockets on three replicas, over NATS. No other benchmark uses these recipes.",
        figures: [
          [
            "CPU for an item, with ten in each task",
            "ten items, CPU per item",
            { "one in each": "plain, CPU per item" },
          ],
          [
            "Broadcasts to corked sockets, 100 in flight",
            "corked, broadcasts, rate",
            { "not corked": "plain, broadcasts, rate" },
          ],
          [
            "CPU for such a broadcast, one at a time",
            "corked, broadcast, CPU",
            { "not corked": "plain, broadcast, CPU" },
          ],
        ],
      },
    ],
  },
  {
    title: "Overload",
    benchmarks: [
      {
        name: "overload",
        method:
          "Calls arrive at a fixed multiple of the capacity, and have a deadline of 1 s. With default options, each service has a process of its own, and the 8 s after the first 15 s count. Its handlers share ten connections for 100 ms each, or await and then block the event loop for 20 ms. For handlers that obey their signal, the 8 s after the first 3 s count. In the other rows and the picture, the concurrency is sized by hand to the capacity. There, calls arrive for 12 s, of which the last 8 s count, and then at 0.7 times for up to 20 s. A recovery near 19 deadlines therefore means that the service did not recover. Each service has four slots, handlers that wait for 100 ms, and room for 1,024 waiting calls; Moleculer uses its bulkhead. Its queue of 20 is sized by hand to fit the deadline. With random durations the capacity follows from their mean, so a share can slightly exceed 100%. Calls cross a NATS server, with all nodes in one process. The actor is a live actor, and the runs are stored in memory and have no deadline. Their capacity counts only their two steps of 250 ms, although a run also holds its slot while it is loaded and stored.",
        picture: {
          description: "Answers in time against the offered load, with a concurrency sized by hand",
          draw: toCurve,
        },
        figures: [
          withDefaultOptions("Default options: answers in time on shared connections, at twice the capacity", 2),
          withDefaultOptions("The same at five times", 5),
          withDefaultOptions("Default options: handlers that await and then compute, at twice", 2, "await and compute"),
          withDefaultOptions("The same at five times", 5, "await and compute"),
          withSignal("Default options: handlers that obey their signal, at twice", 2),
          withSignal("The same at five times", 5),
          underOverload(
            "Sized by hand: answers in time through three levels, at twice the capacity",
            goodputCase(2),
            "three levels",
            OVERLOADED_PEERS,
          ),
          underOverload("The same at five times", goodputCase(5), "three levels", OVERLOADED_PEERS),
          underOverload(
            "Sized by hand: at twice, with exponentially distributed durations",
            goodputCase(2),
            "varying durations",
          ),
          underOverload("Sized by hand: a pool at five times", goodputCase(5), "pool", ["direct pool"]),
          underOverload("Deadlines until that pool fails no more calls", "load 5, recovery to deadline", "pool", [
            "direct pool",
            ...OVERLOADED_PEERS,
          ]),
          underOverload("A hot actor at twice its capacity", goodputCase(2), "hot actor"),
          [
            "Runs with a child that complete, at three times",
            `workflows, ${goodputCase(3)}`,
            { "at the capacity": `workflows, ${goodputCase(1)}` },
          ],
        ],
      },
    ],
  },
  {
    title: "Fleets",
    benchmarks: [
      {
        name: "fleet",
        method:
          "Head office and its autonomous sites are simulated in virtual time. Bytes are those of the frames and subjects on each site's link, in both directions, without the overhead of NATS, TCP and TLS. The hub's restart is a partition of 30 s that also disconnects head office. CPU time includes the sites and the simulator. The CPU time of `confine` is that of a root and one child over a real NATS server, with a log in memory and one operation at a time; a confined child and a trusted one take turns. Each idle child has written one key. Linked sites are confined, and link one type in each direction. A small sale has two fields. The CPU time of a linked task is that of a root in a process of its own, over a real NATS server, with a log in memory and one task at a time. A site creates a plain task in the root's queue and awaits it, and another node runs both kinds. Returning sites have been offline for longer than their leases.",
        figures: [
          ["Bytes for a document of 230 kB at 256 kbit/s, to its size", "230 kB, bytes to size"],
          ["The same for 900 kB", "900 kB, bytes to size"],
          ["Documents sent for one changed override among 1,000 sites", "one override, documents to changes"],
          ["Bytes for that change, per site", "one override, bytes per site"],
          ["Devices restarted by a day offline", "offline, restarts"],
          ["Devices restarted by a restart of the hub", "hub restart, restarts"],
          ["Devices restarted by a deploy of head office", "deploy, restarts"],
          ["Bytes until a restarted head office has all states, 1,000 sites to 100", "ten times the sites, bytes"],
          ["CPU time for the same", "ten times the sites, CPU"],
          ["An idle site", "idle, default heartbeat"],
          ["An idle site with a heartbeat of 60 s", "idle, slow heartbeat"],
          [
            "CPU time of a confined child's write to the store, to a trusted child's",
            "store write, CPU with confine to without",
          ],
          ["The same for a read", "store read, CPU with confine to without"],
          ["The same for a task that the child creates and runs", "task, CPU with confine to without"],
          ["The parent's further memory for an idle confined child", "idle child, further memory with confine"],
          ["Bytes on the line for a small linked sale", "linked sale alone, bytes"],
          ["The same when ten sales leave together", "linked sale among ten, bytes"],
          ["The root's CPU time for a linked task, to a plain one", "linked task, root's CPU to a plain one"],
          ["CPU time when 1,000 linked sites return with 10 sales each, to 100", "ten times the returning sites, CPU"],
          ["An idle linked site with a heartbeat of 60 s", "idle linked site, slow heartbeat"],
        ],
      },
    ],
  },
  {
    title: "Comparing two builds",
    benchmarks: [
      {
        name: "builds",
        method:
          "This benchmark compares a checkout with the previous release, or with the build in `--against FOLDER`. It needs Linux. For the parts `calls-1`, `calls-128`, `tasks`, `events` and `steps`, both builds do the same work at the same time on one core, so a busy machine slows both alike. Their CPU time includes the servers and the warm-up, but shows no waits. So the builds take turns for `task-latency` and `task-rate`, which need an idle machine. Each run starts new processes, and each ratio has a 95% confidence interval. To resolve a difference of 3%, select a `--part` and raise `--runs` until the interval is within ±0.03.",
        figures: [],
      },
    ],
  },
];
