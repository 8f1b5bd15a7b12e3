/**
 * Calls of this node's own user, and of nodes elsewhere, for the handlers of this node: a link to itself, so that they are
 * joined, expire and end as calls to a child do.
 */
import type { OutgoingCall } from "../../calls/call-entry.js";
import { idWithin } from "../../calls/call-ids.js";
import { CallTable } from "../../calls/call-table.js";
import type { Call, CallSink, Outcome } from "../../calls/call.js";
import { pathBelow } from "../../protocol/path.js";
import { type ExpectingNode, startWaitsUntilMs } from "../children/expected-children.js";
import { type HeldCalls, OWN_HANDLERS } from "./held-calls.js";
import type { Executor } from "../handlers/executor.js";
import type { Way } from "./way.js";

export interface CallsHerePort extends Pick<ExpectingNode, "core" | "children" | "owned"> {
  readonly work: { readonly heldCalls: HeldCalls | null; needHeldCalls(): HeldCalls };
  readonly rest: { mayNeed(call: Pick<Call, "name" | "origin">): boolean };
  /** Null when the node can work; otherwise why not. */
  refusal(): Outcome | null;
}

export class CallsHere implements Way {
  readonly #port: CallsHerePort;
  readonly #executor: Executor;
  readonly #calls: CallTable;

  constructor(port: CallsHerePort, executor: Executor) {
    this.#port = port;
    this.#executor = executor;
    this.#calls = new CallTable({
      clock: port.core.options.clock,
      // The executor has a queue of its own.
      queueMax: 1,
      firstCredit: Infinity,
      absence: "",
      hasHadOthers: false,
      takesUrgent: true,
      isFull: false,
      lostToBacklog: () => {},
      // The caller goes on first, also if that is a handler which is just being started.
      transmit: (call) => port.core.options.clock.defer(() => this.#run(call)),
      transmitCancel: (id) => this.#cancel(id),
    });
    this.#calls.opened({ sameExecutor: true });
  }

  submit(call: OutgoingCall): void {
    if (!this.#awaitsStart(call)) this.#calls.submit(call);
  }

  /** The children of a predecessor come before this node is ready. A child that it starts may be what it waits for. */
  #awaitsStart(call: OutgoingCall): boolean {
    const port = this.#port;
    const refusal = port.refusal();
    if (refusal?.code !== "NOT_READY") return false;
    const below = pathBelow(port.core.path, call.content.origin?.caller ?? port.core.path);
    const isStartingChild = port.owned.has(below ?? "") && port.children.get(below ?? "")?.isAttached === false;
    if (below === "" || isStartingChild) return false;
    const hold = { hop: OWN_HANDLERS, target: "", untilMs: startWaitsUntilMs(port), why: refusal.message, way: this };
    return port.work.needHeldCalls().keep(call, hold);
  }

  cancel(id: string, _target: string, sink: CallSink): void {
    this.#port.work.heldCalls?.cancel(OWN_HANDLERS, id, sink);
    this.#calls.cancel(id, sink);
  }

  close(why: string, crashes = 0): void {
    this.#calls.close(why, crashes);
  }

  #run({ id, content }: OutgoingCall): void {
    const { core } = this.#port;
    const sink = this.#sinkOf(id);
    // Commands of the parent have ids of their own.
    const ownId = idWithin(core.path, id);
    if (this.#executor.rejoin(ownId, sink)) return;
    const refusal = this.#port.refusal();
    const isNeeded = refusal !== null && this.#port.rest.mayNeed(content);
    if (refusal !== null && !isNeeded) return sink.settle(refusal, ownId);
    const { name, input, meta, urgent, deadlineAtMs } = content;
    const origin = content.origin ?? { caller: core.path, correlationId: id, hops: 0 };
    this.#executor.acceptNew(
      ownId,
      { name, input, meta, origin, urgent, isNeeded },
      sink,
      Math.max(0, deadlineAtMs - core.now()),
    );
  }

  #cancel(id: string): void {
    const ownId = idWithin(this.#port.core.path, id);
    const outcome = this.#executor.cancel(ownId);
    if (outcome !== undefined) this.#answer(id, outcome, ownId);
  }

  #sinkOf(id: string): CallSink {
    return {
      progress: (value) => this.#calls.progress(id, value),
      settle: (outcome, ownId) => this.#answer(id, outcome, ownId),
      handlerEnded: () => this.#calls.handlerEnded(id),
    };
  }

  #answer(id: string, outcome: Outcome, ownId: string): void {
    const handlerRuns = this.#executor.isLate(ownId);
    this.#calls.answered(id, outcome, handlerRuns);
  }
}
