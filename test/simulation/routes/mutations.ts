/** Known bugs of direct routes and streams, which the simulator has to notice. */
import type { Edit, Mutation } from "../mutations/mutation.js";

function edit(file: string, find: string, replace: string): Edit {
  return { file: `src/${file}`, find, replace };
}

function known(name: string, bug: string, ...edits: readonly Edit[]): Mutation {
  return { name: `route-${name}`, bug, edits, withinSeeds: 500 };
}

const MEMBER_SESSION = "pools/direct/member-session.ts";
const TICKET_REQUESTS = "tree/node/routing/ticket-requests.ts";

export const ROUTE_MUTATIONS: readonly Mutation[] = [
  known(
    "resends",
    "a call whose session was lost is sent again in a new one",
    edit(
      "pools/direct/direct-call.ts",
      'if (outcome.status === "notStarted" && FOR_ANOTHER',
      'if (outcome.status === "unknown" || FOR_ANOTHER',
    ),
  ),
  known(
    "trusts-list",
    "removal from the member list counts as a graceful leave",
    edit("pools/direct/route-members.ts", "session?.calls.recall(", 'session?.end("left", '),
  ),
  known(
    "caller-names-session",
    "the caller chooses the session's id, so late duplicates revive a session",
    edit(MEMBER_SESSION, "randomId(port.core.options.random, 12)", "`${connection.callerBoot}${connection.attempt}`"),
  ),
  known(
    "credit-from-queue",
    "credit follows the member's free slots, so other callers can use it up",
    edit(MEMBER_SESSION, "this.#answered + this.#port.window", "this.#received + this.#port.executor.freeSlots"),
  ),
  known(
    "leaves-unheard",
    "a stopping member waits for no acknowledgement",
    edit(MEMBER_SESSION, "if (acknowledgedSeq >= this.#leavingSeq) return false;", "return false;"),
  ),
  known(
    "authorizes-request",
    "authorize is asked about the ticket request instead of the operation",
    edit(
      TICKET_REQUESTS,
      "refusalBy(core, { caller, path, name })",
      'refusalBy(core, { caller, path, name: "ft.pool.route" })',
    ),
  ),
  known(
    "waits-for-parent",
    "a member that waits to hear from its parent keeps its direct calls",
    edit("tree/node/handlers/executor.ts", "call.isDirect === true && !this.#port.mayStart(call, nowMs)", "false"),
    edit("tree/node/handlers/handler-queue.ts", "this.#refuseDirect(this.#waiting.values());", ""),
  ),
  known(
    "passes-strict-rule",
    "a ticket is issued past a rule without authorizeCacheMs",
    edit(TICKET_REQUESTS, "authorizeCacheMs === null && !seesEveryCall", "false"),
  ),
  known(
    "outlasts-rule",
    "a ticket lasts longer than a rule's authorizeCacheMs",
    edit("pools/direct/tickets.ts", "Math.min(allowedMs, ticketMs)", "ticketMs"),
  ),
  known(
    "renews-late",
    "a ticket is renewed only shortly before it expires",
    edit("pools/direct/route-tickets.ts", "lifetimeMs / 3", "lifetimeMs * 0.9"),
  ),
  known(
    "keeps-listening",
    "a caller's subscription outlives it",
    edit("pools/direct/route.ts", "this.#lists?.unsubscribe();", ""),
  ),
  known(
    "forgets-lost-answers",
    "an answer that was lost with its session is forgotten, so the tree runs the call again",
    edit("tree/node/core/core.ts", "this.needLostAnswers().keep(peer, { unacknowledged });", ";"),
  ),
  known(
    "stream-ends-early",
    "the end of a source overtakes the chunks that do not fit into its packet",
    edit("streams/multiplexer.ts", "outflow.unsent.length === 0 ? outflow.end : undefined", "outflow.end"),
  ),
  known(
    "stream-ends-quietly",
    "a received loop takes the loss of its stream for the end of the caller's chunks",
    edit("streams/served-stream.ts", "this.inflow.abort({ error: signal.reason });", "this.inflow.finish({});"),
    edit(
      "streams/served-stream.ts",
      'finish({ error: new DOMException("the stream has ended", "AbortError") })',
      "finish({})",
    ),
  ),
  known(
    "stream-credits-arrival",
    "a chunk's bytes are credited when it arrives, and not when the loop takes it",
    edit(
      "streams/inflow.ts",
      "this.#takenCount, this.#takenBytes,",
      "this.#takenCount, this.#takenBytes + this.#waitingBytes,",
    ),
  ),
  known(
    "stream-outlives-caller",
    "a handler goes on when its caller has fallen silent",
    edit("streams/served-link.ts", 'this.close(lost("the caller has fallen silent"));', ""),
  ),
  known(
    "stream-has-no-beat",
    "an idle link sends nothing, so a stalled stream counts as lost",
    edit("streams/served-link.ts", "if (this.#heldCount > 0) this.#answerOldest();", ""),
  ),
];
