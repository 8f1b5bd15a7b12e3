/** Known bugs of calls, sessions, epochs, heartbeats and documents. */
import { ASKS_ONLY_PARENT, IGNORES_ANCESTORS_LEASE } from "./lease-edits.js";
import type { Mutation } from "./mutation.js";

export const COORDINATION_MUTATIONS: readonly Mutation[] = [
  {
    name: "no-dedupe",
    bug: "a repeated call runs again, although its outcome is known",
    withinSeeds: 40,
    edits: [
      {
        file: "src/tree/node/handlers/executor.ts",
        find: "const outcome = this.#known.outcomeOf(id);",
        replace: "const outcome = undefined as Outcome | undefined;",
      },
    ],
  },
  {
    name: "ack-before-run",
    bug: "a call is answered as completed when its handler starts",
    withinSeeds: 10,
    edits: [
      {
        file: "src/tree/node/handlers/executor.ts",
        find: "      const result = runDetached(() => entry.invoke(this.#port));",
        replace: `      const input = decodeInput(entry.call.input);
      const { value } = input as { value: unknown };
      entry.sink.settle(completed(encodePayload({ echo: value, path: "" }, "result")));
      const result = entry.handler(input, entry);`,
      },
    ],
  },
  {
    name: "full-window-ends-session",
    bug: "a healthy session ends when too many of its messages are unacknowledged",
    withinSeeds: 60,
    edits: [
      {
        file: "src/tree/session/channel.ts",
        find: "sender.isOverflowing && this.#isPeerFaulty(sender)",
        replace: "sender.isOverflowing",
      },
    ],
  },
  {
    name: "gap-not-noticed",
    bug: "a message after a lost one is taken, and the lost one counts as received",
    withinSeeds: 300,
    edits: [
      {
        file: "src/tree/session/sequence-receiver.ts",
        find: "if (ahead > 1) return this.keep(message, ahead, link.heardAtMs);",
        replace: "",
      },
    ],
  },
  {
    name: "no-retransmission",
    bug: "what was lost is not sent again",
    withinSeeds: 20,
    edits: [{ file: "src/tree/session/channel.ts", find: "this.#sender?.written(nowMs);", replace: "" }],
  },
  {
    name: "begun-called-not-started",
    bug: "a call whose executor was lost after it may have begun counts as not started",
    withinSeeds: 40,
    edits: [
      {
        file: "src/tree/calls/call-table.ts",
        find: "this.#settle(entry, executorLost(`${why} after the call may have begun`, entry.crashes));",
        replace: 'this.#settle(entry, refused("UNAVAILABLE", why));',
      },
    ],
  },
  {
    name: "repeats-what-is-not-idempotent",
    bug: "a call that is not idempotent is sent again to another executor",
    withinSeeds: 60,
    edits: [
      {
        file: "machines/node/call-fate.ts",
        find: 'const goesOn = isIdempotent && state !== "cancelling";',
        replace: 'const goesOn = state !== "cancelling";',
      },
    ],
  },
  {
    name: "broadcasts-to-whoever-listens",
    bug: "a command that is not idempotent goes to all, also while a process that was replaced may hear it",
    withinSeeds: 2_000,
    edits: [
      {
        file: "src/tree/node/caller/caller.ts",
        find: "alone: !idempotent",
        replace: "alone: idempotent && !idempotent",
      },
    ],
  },
  {
    name: "deadline-starts-anew",
    bug: "a call that waits longer than its deadline is not given up",
    withinSeeds: 20,
    edits: [
      {
        file: "src/tree/calls/call-table.ts",
        find: "(content.sendUntilMs ?? content.deadlineAtMs) : content.deadlineAtMs;",
        replace: "content.deadlineAtMs + 1_000 : content.deadlineAtMs + 1_000;",
      },
    ],
  },
  {
    name: "epoch-reset-on-restart",
    bug: "every incarnation of a child is granted the same epoch",
    withinSeeds: 10,
    edits: [
      {
        file: "src/tree/node/children/admission.ts",
        find: "return grantEpoch(this.#core.epoch, ++this.#grants);",
        replace: "return grantEpoch(this.#core.epoch, 1);",
      },
    ],
  },
  {
    name: "stale-epoch-accepted",
    bug: "a superseded process gets its path back",
    withinSeeds: 60,
    edits: [
      {
        file: "src/tree/node/children/admission.ts",
        find: 'return compareEpochs(epoch, link.epoch) >= (link.boot === "" ? 0 : 1) ? epoch : null;',
        replace: "return epoch;",
      },
    ],
  },
  {
    name: "fencing-ignored",
    bug: "a process goes on when it is told that it was superseded",
    withinSeeds: 60,
    edits: [{ file: "src/tree/node/parent/uplink.ts", find: "    this.#port.superseded(epoch);\n", replace: "" }],
  },
  {
    name: "replaced-ends-at-once",
    bug: "a process that a newer one replaces ends at once, and what it had begun is lost",
    withinSeeds: 10,
    edits: [
      {
        file: "src/tree/node/children/children.ts",
        find: "const isHandedOver = displaced && this.#handing.canFinish(holder);",
        replace: "const isHandedOver = displaced && this.#handing.canFinish(holder) && holder.calls.size === 0;",
      },
    ],
  },
  {
    name: "replaced-and-newer-run-it",
    bug: "what a replaced process has begun is given to the newer one, too",
    withinSeeds: 10,
    edits: [
      {
        file: "src/tree/node/children/handovers.ts",
        find: "link.calls.followedBy(() => this.#follower(link)); // HO1",
        replace: "link.calls.followedBy(() => this.#follower(link));\n    link.calls.left(REASON);",
      },
    ],
  },
  {
    name: "works-before-confirmed",
    bug: "a process that stood still starts handlers before its parent has confirmed that it holds its path",
    withinSeeds: 2_000,
    nodes: 8,
    edits: [
      {
        file: "src/tree/node/heartbeat/lease.ts",
        find: "return this.#confirmingSeq === 0 && !this.#isPaused();",
        replace: "return !this.#isPaused();",
      },
    ],
  },
  {
    name: "child-ignores-ancestors-lease",
    bug: "the children in a replaced process start handlers, because they ask only their parent in that process",
    withinSeeds: 40,
    nodes: 12,
    edits: [IGNORES_ANCESTORS_LEASE],
  },
  {
    name: "grandchild-ignores-ancestors-lease",
    bug: "a node obeys the lease of its parent in the same process, but not that of a higher ancestor",
    withinSeeds: 40,
    nodes: 12,
    edits: [ASKS_ONLY_PARENT],
  },
  {
    name: "cut-off-process-calls-its-children",
    bug: "the nodes of a process that is to pause go on calling each other without their server",
    withinSeeds: 200,
    nodes: 12,
    edits: [
      {
        file: "src/tree/node/heartbeat/lease-chain.ts",
        find: "const waitsForServer = callWaitsForServer(situation, caller);",
        replace: "const waitsForServer = !callWaitsForServer;",
      },
    ],
  },
  {
    name: "verdict-on-late-tick",
    bug: "a process that stood still judges others before it has read what arrived meanwhile",
    withinSeeds: 200,
    edits: [
      {
        file: "src/tree/node/heartbeat/pulse.ts",
        find: "    if (isLate) this.#judgeAfterReading();\n      else ",
        replace: "    ",
      },
      {
        file: "src/tree/node/heartbeat/pulse.ts",
        find: "    this.#noteStall(latenessMs);\n    if (isLate)",
        replace: "    if (isLate)",
      },
    ],
  },
  {
    name: "suspect-is-dead",
    bug: "a child that is silent for a moment is declared dead",
    withinSeeds: 2_000,
    edits: [
      {
        file: "src/tree/node/heartbeat/silence-judge.ts",
        find: 'if (verdict === "dead") link.close(',
        replace: 'if (verdict !== "alive") link.close(',
      },
    ],
  },
  {
    name: "heartbeat-at-fixed-rate",
    bug: "beats come at the shortest interval for ever",
    withinSeeds: 10,
    edits: [
      {
        file: "src/tree/node/heartbeat/local-heartbeat-sender.ts",
        find: "return isLong ? core.options.localIntervalMs : super.nextIntervalMs(to, intervalMs);",
        replace: "return core.options.heartbeat.minMs;",
      },
    ],
  },
  {
    name: "runs-without-document",
    bug: "a command runs before the document that it needs has arrived",
    withinSeeds: 60,
    edits: [
      {
        file: "src/tree/node/routing/command-router.ts",
        find: "if (message.minSyncVersion <= receivedVersion) return",
        replace: "if (message.minSyncVersion <= receivedVersion + 1e9) return",
      },
    ],
  },
  {
    name: "leaves-before-done",
    bug: "a node that stops takes leave while its handlers still run",
    withinSeeds: 200,
    edits: [
      {
        file: "src/tree/node/ending/departure.ts",
        find: "    await untilTrue(core, () => this.#accepted?.isOver() ?? true, patience);\n",
        replace: "    void patience;\n",
      },
      {
        file: "src/tree/node/ending/departure.ts",
        find: "    await untilTrue(core, this.#port.refuseRequests(), this.#workPatience);\n",
        replace: "    this.#port.refuseRequests();\n",
      },
      {
        file: "src/tree/node/ending/departure.ts",
        find: '    this.#port.endCalls("the node is stopping");\n',
        replace: "",
      },
    ],
  },
  {
    name: "no-deadline-to-stop",
    bug: "a node that ends waits for others beyond its deadline",
    withinSeeds: 500,
    edits: [
      {
        file: "src/tree/node/ending/departure.ts",
        find: "if (leftMs <= 0) this.#end.finish(reason);",
        replace: "if (leftMs <= 0) return;",
      },
      {
        file: "src/tree/node/ending/farewell.ts",
        find: "Math.max(startedAtMs + LINGER_MIN_MS, untilMs())",
        replace: "untilMs() + 60_000",
      },
    ],
  },
  {
    name: "newcomers-get-no-document",
    bug: "a child that attaches after a document was published does not get it",
    withinSeeds: 40,
    edits: [
      {
        file: "src/tree/node/routing/child-documents.ts",
        find: "if (version < this.version ||",
        replace: "if (version > this.version ||",
      },
    ],
  },
];
