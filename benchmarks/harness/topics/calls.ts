/** The performance page on calls, long backlogs and overload. */
import { GROWTH } from "../../growth/workloads.js";
import { goodputCase, toCurve } from "../../overload/curve.js";
import { compared, type Figure, named, type Topic } from "./topic.js";

const CALL_PEERS = {
  Moleculer: "Moleculer",
  "NATS `request()`": "request()",
  "NATS in batches": "publish of batches, one inbox",
};

function ofCommands(label: string, reading: string): Figure {
  return compared(label, "node.command()", reading, CALL_PEERS);
}

const STREAM_PEERS = named("Moleculer", "credit by hand");
const STREAM_LOADS = ["1 stream of 100 B", "1,000 streams of 100 B", "1 stream of 64 kB", "1,000 streams of 64 kB"];

function ofStreams(load: string): readonly Figure[] {
  return [
    compared(`Chunks, ${load}`, "streamCall()", `${load}, rate`, STREAM_PEERS),
    compared("CPU time for such a chunk", "streamCall()", `${load}, CPU`, STREAM_PEERS),
  ];
}

/** Labels for readers, and the workloads that they stand for. */
const GROWING = {
  "A call in a handler's queue": "a call, by calls in the handler's queue",
  'A call with `onOverload: "wait"`': "a call, by callers that wait for capacity",
  "A workflow run on a folder": "a run on a folder, by runs that are awaited at once",
};

export const CALLS: Topic = {
  title: "Calls",
  benchmarks: [
    {
      name: "commands",
      answer:
        "One call takes about as long as a plain request, or one in Moleculer. Many calls are faster than plain requests or Moleculer, but slower than batches written by hand. A stream of small chunks is faster than one in Moleculer. One of large chunks is slower, because it copies each chunk more often.",
      method:
        'A parent calls a child in another process over NATS. "In batches" publishes 64 calls at once, without deadlines, validation or errors. The handlers that wait run on 16 nodes in four processes, one at a time on each node. Streams are measured with their opening, and the CPU time of a chunk is that of both processes without the server. Moleculer uses CBOR for streams, and has no back-pressure. "Credit by hand" has the same window as `streamCall`, one message for each chunk, and no heartbeats or cancellation.',
      figures: [
        ofCommands("Latency, 1 in flight, p50", "1 in flight, p50"),
        ofCommands("The same, p99", "1 in flight, p99"),
        ofCommands("Calls, 128 in flight", "128 in flight, rate"),
        ...[1, 10].map((ms) =>
          compared(`A call whose handler waits ${ms} ms`, "as commands", `${ms} ms tasks, time for each`, {
            "NATS `request()`": "as plain request()",
            "function call": "called directly",
          }),
        ),
        ...STREAM_LOADS.flatMap(ofStreams),
        compared("Delay of a lone chunk, one way, p50", "streamCall()", "lone delay, p50", {
          ...named("a call's round trip"),
          ...STREAM_PEERS,
        }),
      ],
    },
    {
      name: "routes",
      answer: "They about double the rate, and take the load off the root.",
      method: "A client calls a pool of two members over NATS. Each node has its own process.",
      figures: [
        compared("Calls to a direct pool, 128 in flight", "direct pool", "128 in flight, rate", {
          "through the root": "pool through the root",
          "NATS queue group": "request() to a queue group",
        }),
      ],
    },
    {
      name: "soak",
      answer: "Memory stays flat, no call is lost or refused, and the worker keeps up in every slice.",
      method:
        "Each run lasts 36 seconds and has nine slices, with no forced garbage collection between them. The worker's `queueMax` is 131,072. A call in so deep a queue costs over twice as much, so at half of the peak rate a backlog may not drain.",
      figures: [
        ["Calls", "rate", { peak: "peak rate" }],
        ["Calls lost", "lost commands"],
        ["Calls refused", "refused commands"],
        ["p50 in the slowest slice", "highest p50 of any slice"],
        ["Latency, p99", "p99"],
        ["Growth of p50 from the first third to the last", "p50, last third of first"],
        ["Growth of the caller's heap", "heap of the caller, end against start"],
        [
          "CPU for a call just after a forced collection",
          "burst after a forced collection, CPU for a call",
          { before: "burst before a forced collection, CPU for a call" },
        ],
      ],
    },
    {
      name: "growth",
      answer:
        "Mostly less than twice as much. A call that waits for capacity costs a little more than that. A workflow run costs about five times as much once it has to wait in the queue, beyond `runsMax`.",
      method:
        "A figure is an item's CPU time among thousands, divided by that among a tenth as many. Fifteen further workloads stay below 1.8.",
      figures: Object.entries(GROWING).map(([label, workload]) => [label, `${workload}, ${GROWTH}`]),
    },
  ],
};

function withDefaultOptions(label: string, handlers: string): Figure {
  return compared(label, "fractal-tree", `${handlers}, ${goodputCase(5)}`, named("Moleculer", "NATS queue group"));
}

const SIZED_PEERS = named("Moleculer", "Moleculer with a queue of 20", "NATS queue group");

export const OVERLOAD: Topic = {
  title: "Overload",
  benchmarks: [
    {
      name: "overload",
      answer:
        "It keeps answering at nearly its capacity, and recovers at once. With default options, it first needs time to find that capacity. Moleculer does as well if its queue is sized by hand.",
      method:
        "Calls arrive at five times the capacity, with a deadline of 1 s. A figure is the share of the capacity that is answered in time. With default options, the first 15 s are not counted. In the other rows and the picture, the concurrency is sized by hand, and the first 4 s are not counted. A recovery of 19 deadlines means that the service did not recover.",
      picture: {
        description: "Answers in time against the offered load, with a concurrency sized by hand",
        draw: toCurve,
      },
      figures: [
        withDefaultOptions("Default options: handlers that share ten connections", "shared connections"),
        withDefaultOptions("Default options: handlers that await and then compute", "await and compute"),
        compared("Calls through three levels", "three levels", goodputCase(5), SIZED_PEERS),
        compared("Recovery of a pool afterwards, in deadlines", "pool", "load 5, recovery to deadline", SIZED_PEERS),
        [
          "Workflow runs, at three times the capacity",
          `workflows, ${goodputCase(3)}`,
          { "at the capacity": `workflows, ${goodputCase(1)}` },
        ],
      ],
    },
  ],
};
