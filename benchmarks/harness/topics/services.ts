/** The performance page on the services that stand on the tree, each measured alone. */
import { compared, named, type Topic } from "./topic.js";

const BY_HAND = { "by hand": "by hand", "one UPDATE": "bare UPDATE" };

export const WORK: Topic = {
  title: "Tasks, workflows and workstreams",
  benchmarks: [
    {
      name: "tasks",
      answer: "It is about as fast as BullMQ in bulk. Short tasks leave a worker idle for long, unless it prefetches.",
      method: "The queue is stored in JetStream. BullMQ has one worker with a concurrency of 100, and uses `addBulk`.",
      figures: [
        compared("Tasks created, claimed and completed", "board", "create + claim + complete, rate", {
          BullMQ: "BullMQ on Redis",
        }),
        compared("Claims of 8 competing workers", "board", "8 contend, rate", {
          "JetStream KV": "compare-and-set on JetStream KV",
        }),
        ["Time added to tasks of 10 ms", "board, 10 ms tasks on 16 workers, overhead"],
        ["The same with `prefetch: 2`", "board, 10 ms tasks on 16 workers, prefetch 2, overhead"],
      ],
    },
    {
      name: "workflows",
      answer: "They take thousands of steps a second. A run that is 10,000 steps wide slows the others down.",
      method: "Each run has ten empty steps, and 100 runs are in flight. pg-boss is driven in batches.",
      figures: [
        compared("Steps in a chain, in PostgreSQL", "PostgreSQL", "chains", named("DBOS", "pg-boss")),
        ["Slowdown of other runs beside a wide one", "PostgreSQL, other runs' p50 meanwhile"],
        ["The same in the tree's store, with `maxParallel: 100`", "store, other runs' p50 meanwhile, maxParallel 100"],
        ["Duration of a real graph, relative to the best schedule", "PostgreSQL, makespan of the packages"],
      ],
    },
    {
      name: "actors",
      answer:
        "Many events share a commit, and then cost less than by hand. A single event is slower than by hand. Sleeping actors cost almost no memory, and a deploy loses no event.",
      method:
        'Each event is committed to PostgreSQL before it is answered. "By hand" is a transaction that locks a row, restores the XState actor and saves it.',
      figures: [
        compared("Events, 256 in flight", "PostgreSQL", "256 in flight, rate", BY_HAND),
        compared("The same, one at a time", "PostgreSQL", "1 in flight, rate", BY_HAND),
        compared(
          "The same with 50 kB contexts, 64 in flight",
          "PostgreSQL",
          "50 kB contexts, 64 in flight, rate",
          BY_HAND,
        ),
        compared("Tasks that actors invoke", "invoking a task", "256 in flight, to the applied result", named("DBOS")),
        compared("Memory with many sleeping actors", "many sleeping", "the host's memory", {
          "with a tenth": "few sleeping",
        }),
        ["Peak memory with 100,000 queued messages", "long backlog, the host's peak memory"],
        ["Longest call in a rolling deploy", "rolling deploy, longest call"],
      ],
    },
    {
      name: "workstreams",
      answer: "Coordination adds little. Copying the workspaces takes longer.",
      method: "The log is in JetStream.",
      figures: [
        ["Time added to 16 streams of 1 s", "JetStream, 16 streams of 1 s, overhead"],
        ["Time for 4 workspaces of 500 files", "JetStream, 4 workspaces of 500 files"],
      ],
    },
  ],
};

export const RECIPES: Topic = {
  title: "Recipes",
  benchmarks: [
    {
      name: "recipes",
      answer:
        "Ten items in a task divide its cost by eight. Corking, which batches a socket's writes, raises the rate of many broadcasts, and makes a single one cost more.",
      method:
        "One replica runs empty tasks, and CPU time includes PostgreSQL's. Broadcasts go to rooms of 25 WebSockets.",
      figures: [
        compared("CPU for an item, with ten in each task", "ten items", "CPU per item", { "one in each": "plain" }),
        compared("Broadcasts to corked sockets, 100 in flight", "corked", "broadcasts, rate", {
          "not corked": "plain",
        }),
        compared("CPU for a single broadcast", "corked", "broadcast, CPU", { "not corked": "plain" }),
      ],
    },
  ],
};

const ETCD_LOCK = { etcd: "etcd's lock recipe" };

export const LOCKS: Topic = {
  title: "Locks and Raft",
  benchmarks: [
    {
      name: "agreement",
      answer:
        "Many locks are faster than in etcd, and a single lock is a little slower. Replacing a killed root takes seconds.",
      method: "A child takes and releases locks over NATS. JetStream has one replica, and does not sync each write.",
      figures: [
        compared("Locks, one at a time", "lock on JetStream", "1 in flight, rate", ETCD_LOCK),
        compared("Separate locks, 128 in flight", "lock on JetStream", "128 in flight, rate", ETCD_LOCK),
        compared("One lock, 8 competing clients", "lock on JetStream", "8 contend, rate", {
          "JetStream KV": "compare-and-set on JetStream KV",
        }),
        ["From a write to its watcher, p95", "store, from put() to its watcher, p95"],
        ["Replacing a killed root", "takeover, killed", { "one that resigns": "takeover, resigned" }],
      ],
    },
    {
      name: "consensus",
      answer:
        "A single commit takes as long as in etcd, and many are faster. But etcd has a remote client, and longer election timeouts.",
      method: "Three members store values of 256 bytes, and each commit waits for two disks.",
      figures: [
        compared("Changes, one at a time", "Raft decisions", "1 in flight, rate", named("etcd")),
        compared("Changes, 128 in flight", "Raft decisions", "128 in flight, rate", named("etcd")),
        compared("From the leader's kill to the next commit, p50", "Raft", "kill to first commit, p50", named("etcd")),
        ["Until the next root serves", "Raft, kill to the next holder's first decision, p50"],
        ["CPU of three idle members with 1,000 logs", "1,000 idle logs, CPU of all three"],
      ],
    },
  ],
};

export const FLEETS: Topic = {
  title: "Fleets",
  benchmarks: [
    {
      name: "fleet",
      answer:
        "A document crosses a slow link once, and no outage or deploy restarts a device. Confinement adds about a quarter to the CPU time of a task. A task that is passed to a site's queue (linked) costs about twice a plain one.",
      method:
        "The sites are simulated. Bytes count both directions, without the overhead of NATS, TCP and TLS. The CPU time of tasks is measured over real NATS.",
      figures: [
        ["Bytes for a document of 230 kB at 256 kbit/s, relative to its size", "230 kB, bytes to size"],
        ["Devices restarted by a day offline", "offline, restarts", { "by a deploy": "deploy, restarts" }],
        ["Traffic of an idle site", "idle, default heartbeat", { "with a heartbeat of 60 s": "idle, slow heartbeat" }],
        ["The same with that heartbeat and linked tasks", "idle linked site, slow heartbeat"],
        ["Bytes for a small linked task", "linked sale alone, bytes", { "among ten": "linked sale among ten, bytes" }],
        ["CPU for a confined child's task, relative to a trusted child's", "task, CPU with confine to without"],
        ["The root's CPU for a linked task, relative to a plain one", "linked task, root's CPU to a plain one"],
      ],
    },
  ],
};
