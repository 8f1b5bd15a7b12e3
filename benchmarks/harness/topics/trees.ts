/** The performance page on supervision, wide trees and failure detection. */
import { compared, type Figure, named, type Topic } from "./topic.js";

/** A reading of `supervision`, compared with the peers. */
function ofChildren(label: string, reading: string, size = "10,000"): Figure {
  return compared(label, "fractal-tree", `${size} children, ${reading}`, named("Erlang/OTP", "XState"));
}

function ofMachineNodes(label: string, reading: string): Figure {
  return [label, `machine nodes, 500 children, ${reading}`];
}

function ofCounters(label: string, reading: string): Figure {
  return compared(label, "machine child", reading, { Effect: "Effect entity", tuned: "tuned Effect entity" });
}

const DETECTORS = { "fixed timeout": "fixed 1 s / 5 s", Moleculer: "Moleculer 10 s / 30 s", Pekko: "Pekko φ 8" };
const QUIET = "loss 0 %, 1-5 ms, no stalls";
const PAUSED = "loss 0 %, 1-5 ms, stalls 5 s";
const HOSTILE = "loss 20 %, 1-5 ms, stalls 6 s of all";

function ofDetection(label: string, reading: string): Figure {
  return compared(label, "fractal-tree", reading, DETECTORS);
}

function ofFanOut(label: string, reading: string, place = "over NATS"): Figure {
  const bare = { "bare nodes": `bare nodes ${place}` };
  return compared(label, `nodes ${place}`, `call to all, 10,000 children, ${reading}`, bare);
}

const FIXED = { "fixed intervals": "fixed, two may" };
const IDLE_PARENT = "idle parent of 10,000 children over NATS";

function ofService(label: string, reading: string): Figure {
  return compared(label, "this build", reading, { twin: "plain" });
}

function ofAsk(label: string, reading: string): Figure {
  return compared(label, "ask", `${reading}, CPU`, named("two events"));
}

export const TREES: Topic = {
  title: "Failure detection and large trees",
  benchmarks: [
    {
      name: "supervision",
      answer:
        "Far more than in OTP: 4 to 10 times the memory, and 5 to 120 times the CPU time. The highest figures are those of children with a machine. A child costs about the same among 100,000. Beside an entity of Effect's cluster, a child with a machine takes a one-way event sooner, but needs over twice the time for a start or an ask.",
      method:
        "The children run in their supervisor's process, and have no machine unless a row says so. OTP runs `gen_server`s on one scheduler. XState's `spawn` supervises nothing. Times are the CPU time of the whole process. The idle trees have no supervisors. The part `effect` compares 5,000 children that have a machine with as many entities of Effect's cluster, and checks every answer. A start ends with the first answer, a one-way event counts until it is handled, and asks run one at a time. A child runs a statechart, gets copies of its events, keeps a history, and has a supervisor with restart limits. An entity runs a handler, is addressed through a shard, and restarts after a defect, without a supervision tree or a restart limit. Neither side uses a network or persists anything. By default, Effect encodes and traces each request; the tuned entity does neither.",
      figures: [
        ofChildren("Start of a child, among 10,000", "start"),
        ofChildren("The same among 100,000", "start", "100,000"),
        ofChildren("Heap of a child", "heap"),
        ofChildren("Restart of a child", "restart"),
        ofChildren("Stop of a child with its supervisor", "stop"),
        ofChildren("Call to a child", "call"),
        ofMachineNodes("Start of a child with a machine", "start"),
        ofMachineNodes("Its heap", "heap"),
        ofMachineNodes("Its heap after 120 events", "heap after 120 events"),
        ofMachineNodes("An event from its parent's machine", "sendToNode to each"),
        ofCounters("Start and first answer, among 5,000 machines", "start"),
        ofCounters("Heap of each", "heap"),
        ofCounters("A one-way event to one of them", "one-way event"),
        ofCounters("An ask to one of them", "ask"),
        ["Start of a listed child, among 10,000", "one list, 10,000 children, start"],
        ["Longest block of the event loop while they start", "one list, 10,000 children, longest block"],
        ["Heap for each leaf of an idle tree of 100,000", "100,000 leaves, heap per leaf"],
        ["Time until that tree is ready", "100,000 leaves, creation to SYNCHRONIZED"],
        ["CPU of an idle tree of 10,000 leaves", "10,000 leaves, CPU of the idle tree"],
      ],
    },
    {
      name: "service",
      answer:
        "About two and a half times as much as its unsupervised twin on plain XState and nats.js while its connections stay. A flood of events costs about as much as the twin's, and a connection that comes and goes ten times as much.",
      method:
        "Two workers run 300 machines, which exchange 60 events a second with 15 machines at the root. In a later phase, ten connections a second are replaced, each with its machine. All variants run at once, and CPU time includes the server's. An idle child's cost is a small difference of two readings, so noise can make it negative. In the parts `flood`, `large`, `fanout` and `levels`, the variants take turns, and one machine sends at full speed in chunks that its receivers confirm. Small events and those of 100 kB cross NATS to another process. The fan-out to 1,000 children and the round trip through six levels stay in one thread. The part `asks` compares `ask` with a question and an answer that are sent as two events, with no timeout.",
      figures: [
        ofService("CPU of the service", "whole service, CPU"),
        ofService("An event", "an event, messages"),
        ofService("CPU of a connection that comes and goes", "a new connection, CPU"),
        ofService("Messages of such a connection", "a new connection, messages"),
        ofService("An idle child, each second", "an idle child's second, CPU"),
        ofService("An event of a flood", "an event of a flood, CPU"),
        ofService("An event of 100 kB", "an event of 100 kB, CPU"),
        ofService("An event to one of 1,000 children", "an event to one of 1,000 children, CPU"),
        ofService("A round trip through six levels", "a round trip through six levels, CPU"),
        ofAsk("An ask over NATS, one at a time", "a question, one at a time"),
        ofAsk("The same with 100 at once", "a question, 100 at once"),
        ofAsk("An ask within a thread", "a question within a thread"),
        ofService("A listed child's heap, without NATS", "a listed child, heap"),
      ],
    },
    {
      name: "fanout",
      answer: "About one message. An answer takes two and a half times the CPU time of bare nodes.",
      method:
        "A parent calls all of its children twenty times. Bare nodes exchange the same calls and answers without heartbeats, recovery or validation. The NATS server counts the messages, and its CPU time is included.",
      figures: [
        ofFanOut("Answers from 10,000 children over NATS", "answers a second"),
        ofFanOut("CPU time for each answer", "CPU time for an answer"),
        ofFanOut("Messages for each answer", "messages for an answer"),
        ofFanOut("Answers from 10,000 children in one process", "answers a second", "in one process"),
      ],
    },
    {
      name: "heartbeats",
      answer:
        "A third as many messages as fixed intervals that tolerate two lost beats, and somewhat less CPU time. An idle tree of 10,000 over NATS needs over a quarter of a core.",
      method:
        "Heartbeats are counted in a simulation. Over NATS, the children run in two other processes. The figure for one process is scaled up from 2,500 links.",
      figures: [
        compared("Heartbeats on an idle link", "adaptive", "simulated quiet links, heartbeats", FIXED),
        ["CPU of an idle parent of 10,000 children over NATS", `${IDLE_PARENT}, parent's CPU`],
        ["CPU of its children", `${IDLE_PARENT}, children's CPU`, { "NATS server": `${IDLE_PARENT}, server's CPU` }],
        ["Messages of that tree", `${IDLE_PARENT}, messages a second`],
        compared(
          "CPU for 10,000 idle links in one process",
          "adaptive",
          "CPU for 10,000 quiet links in one process",
          FIXED,
        ),
      ],
    },
    {
      name: "detection",
      answer:
        "A dead child is suspect after 3 s, and dead after 10 s. A fixed timeout is faster, but declares live children dead. Pauses make a child suspect far more often than in Pekko, but suspicion restarts nothing.",
      method:
        "The same simulated traces are judged by a fixed timeout of 5 s, and by models of Moleculer's and Apache Pekko's default rules. A child-hour is one child observed for an hour. Recovery is measured in real time.",
      figures: [
        ofDetection("From a kill to suspicion, p99", `${QUIET}: kill to suspect, p99`),
        ofDetection("From a kill to declared death, p99", `${QUIET}: kill to dead, p99`),
        ofDetection("The same with 20% loss and 6 s pauses", `${HOSTILE}: kill to dead, p99`),
        ofDetection("Live children declared dead under those faults", `${HOSTILE}: false deaths`),
        ['The same with 5 s pauses and the preset `"fast"`', `fractal-tree, fast, ${PAUSED}: false deaths`],
        ofDetection("Live children suspected, with 5 s pauses", `${PAUSED}: false suspicions`),
        ["Recovery of a killed child process, p99", "process, kill to SYNCHRONIZED, p99"],
        ["The same for a remote child that is started again at once", "remote, kill to SYNCHRONIZED, p99"],
      ],
    },
  ],
};
