/** Judges a finished run by the seven promises of live actors. It knows only the public API and the injected faults. */
import { Conditions } from "./conditions.js";
import { type Call, describe, type History, nameOf, SHORT_WAIT_MS, type Start, type Watch } from "./history.js";

/** `start` gives up waiting for its registration after this long. */
const START_WAIT_MS = 3_000;
/** The longest that an answer or a notice may take while all is calm. */
const PROMPT_MS = 1_000;
/** The longest that anything within one replica may take. */
const LOCAL_MS = 5;
/** Starts that are closer than one message's delay have no order that any process could know. */
const TRANSIT_MS = 8;
/** Longer than the backoff of a restart. */
const BACKOFF_MS = 10_000;
const CRASHES_MAX = 3;

export class Rules {
  readonly #history: History;
  readonly #when: Conditions;
  readonly #endMs: number;

  constructor(history: History) {
    this.#history = history;
    this.#when = new Conditions(history);
    this.#endMs = history.now();
  }

  check(): void {
    const { starts, calls, watches } = this.#history;
    for (const start of starts) {
      this.#checkRivals(start);
      this.#checkUntouched(start);
      this.#checkEvents(start);
      this.#checkCrashes(start);
      this.#checkNotes(start);
    }
    for (const call of calls) {
      this.#checkOutcome(call);
      this.#checkAnswered(call);
      this.#checkAnswer(call);
    }
    for (const watch of watches) this.#checkWatch(watch);
  }

  #startsOf(id: string): Start[] {
    return this.#history.starts.filter((start) => start.id === id);
  }

  #runningIn(id: string, fromMs: number, toMs: number): Start[] {
    return this.#startsOf(id).filter(({ calledMs, endedMs }) => calledMs <= toMs && fromMs <= endedMs);
  }

  #checkRivals(start: Start): void {
    const history = this.#history;
    const rivals = this.#startsOf(start.id).filter((other) => other !== start && other.calledMs <= start.endedMs);
    if (start.end === "replaced" && !rivals.some((rival) => this.#mayBeat(rival, start)))
      history.breaks("newest-wins", `${nameOf(start)} was replaced, but no start was newer`);
    for (const rival of rivals.filter(({ number }) => number > start.number)) {
      const toMs = Math.min(start.endedMs, rival.endedMs, this.#endMs);
      for (let atMs = rival.calledMs; atMs + PROMPT_MS < toMs; atMs += PROMPT_MS / 2) {
        if (rival.replica !== start.replica && !this.#when.isCalm(atMs, atMs + PROMPT_MS)) continue;
        return history.breaks("newest-wins", `${nameOf(start)} and ${nameOf(rival)} both ran at ${atMs} ms`);
      }
    }
  }

  #mayBeat(winner: Start, loser: Start): boolean {
    if (winner.replica === loser.replica) return winner.number > loser.number;
    if (follows(loser, winner)) return false;
    const isLater = winner.wallMs === loser.wallMs ? winner.replica > loser.replica : winner.wallMs > loser.wallMs;
    // The loser may have been registered before its caller learned of it.
    const mayFollow =
      winner.calledMs > loser.calledMs - TRANSIT_MS &&
      !this.#when.isCutOff(loser.replica, loser.calledMs, winner.calledMs);
    return isLater || mayFollow;
  }

  #checkUntouched(start: Start): void {
    const history = this.#history;
    const { replica, calledMs, resolvedMs, endedMs, end } = start;
    const latestMs = calledMs + START_WAIT_MS + LOCAL_MS;
    if (start.bootsMs[0] !== calledMs) history.breaks("outage", `${nameOf(start)} did not run at once`);
    if (resolvedMs > latestMs && this.#when.runs(replica, calledMs, latestMs))
      history.breaks("found", `${nameOf(start)} kept its caller waiting`);
    const isUnasked = (end === "stopped" || end === "done") && start.stopCalledMs > endedMs;
    if (isUnasked && this.#when.runs(replica, endedMs, endedMs))
      history.breaks("outage", `${nameOf(start)} has ended as ${end} for no reason`);
    if (start.stopCalledMs < endedMs) history.breaks("gone", `${nameOf(start)} has outlived its stop`);
    if (end === "killed" && history.faults.some(({ kind, replicas }) => kind === "stop" && replicas.includes(replica)))
      history.breaks("gone", `${nameOf(start)} has outlived the stop of its replica`);
    for (const { dueMs, firedMs } of start.timers) {
      const isCancelled = endedMs <= dueMs + LOCAL_MS || start.crashesMs.some((atMs) => atMs <= dueMs + LOCAL_MS);
      if (isCancelled || !this.#when.runs(replica, dueMs, dueMs + LOCAL_MS)) continue;
      if (Math.abs(firedMs - dueMs) > LOCAL_MS)
        history.breaks("outage", `a timer of ${nameOf(start)} was due at ${dueMs} ms, and fired at ${firedMs} ms`);
    }
  }

  #checkEvents(start: Start): void {
    const history = this.#history;
    if (new Set(start.applied).size < start.applied.length)
      history.breaks("at-most-once", `${nameOf(start)} has applied an event twice: ${start.applied.join()}`);
    const latest = new Map<string, number>();
    for (const number of start.applied) {
      const call = history.calls.find((each) => each.number === number);
      if (call === undefined) continue;
      const caller = `${call.verb} ${call.replica}`;
      if (number < (latest.get(caller) ?? 0)) history.breaks("at-most-once", `out of order: ${describe(call)}`);
      latest.set(caller, number);
    }
  }

  #checkOutcome(call: Call): void {
    if (call.verb !== "send" && call.verb !== "here") return;
    const { answer } = call;
    const takers = this.#history.starts.filter(({ applied }) => applied.includes(call.number));
    const isDenied = answer?.type === "error" && answer.outcome === "notStarted";
    const isInvented = answer?.type === "view" && answer.start !== takers[0]?.number;
    if (takers.length > (isDenied ? 0 : 1) || isInvented)
      this.#history.breaks("at-most-once", `${describe(call)}, and was applied by [${takers.map(nameOf).join()}]`);
  }

  #checkCrashes(start: Start): void {
    const history = this.#history;
    const { crashesMs, bootsMs, end, endedMs, id } = start;
    const breaks = (what: string): void => history.breaks("contained-crash", `${nameOf(start)} ${what}`);
    const lastMs = crashesMs.at(-1);
    if (end !== null && end !== "killed" && start.invocations > 0) breaks("has left an invocation running");
    if (start.invocations > 1) breaks("runs its invocation twice");
    if (end === "failed" && lastMs !== endedMs) breaks("has failed without a crash");
    if (lastMs === undefined) return;
    const crashes = this.#startsOf(id).flatMap((each) => each.crashesMs).length;
    if (history.loggedCrashes.filter((each) => each === id).length !== crashes) breaks("crashed without one log line");
    const recent = crashesMs.filter((atMs) => atMs > lastMs - 30_000).length;
    const mustFail = history.setup.restart === "temporary" || recent > CRASHES_MAX;
    if (mustFail !== (end === "failed")) breaks(`has ended as ${end} after ${recent} crashes`);
    const isOverdue = Math.min(endedMs, this.#endMs) > lastMs + BACKOFF_MS;
    if (isOverdue && bootsMs.length <= crashesMs.length && this.#when.runs(start.replica, lastMs, lastMs + BACKOFF_MS))
      breaks("did not start again");
  }

  #checkNotes(start: Start): void {
    const others = this.#history.starts.filter((other) => other !== start);
    // An invocation that started again may have reached two starts of the id.
    const sent = start.notes.filter((number) => !others.some(({ notes }) => notes.includes(number)));
    const received = this.#history.notes.filter((number) => sent.includes(number));
    const hasSurvived = this.#when.runs(start.replica, this.#endMs, this.#endMs);
    const mustArrive = hasSurvived || this.#when.hasStoppedInOrder(start.replica);
    const expected = mustArrive ? sent : sent.filter((number) => received.includes(number));
    if (received.join() !== expected.join())
      this.#history.breaks("messages", `${nameOf(start)} sent [${sent.join()}], and [${received.join()}] arrived`);
  }

  /** A call within one replica needs nothing else. Any other must succeed: promptly while all is calm, and in the end during a stop. */
  #checkAnswered(call: Call): void {
    const { id, replica, calledMs, answeredMs, answer } = call;
    const near = this.#runningIn(id, calledMs - BACKOFF_MS, calledMs + PROMPT_MS);
    if (call.verb === "crash" || near.some(({ crashesMs }) => crashesMs.some((atMs) => atMs <= answeredMs))) return;
    const isLocal = near.some(
      (start) => start.replica === replica && start.number < call.number && start.endedMs > calledMs + LOCAL_MS,
    );
    if (isLocal && this.#when.runs(replica, calledMs, calledMs + LOCAL_MS)) {
      if (answeredMs > calledMs + LOCAL_MS || answer?.type !== "view")
        this.#history.breaks("outage", `within its replica, ${describe(call)} at ${answeredMs} ms`);
    } else if (this.#when.isCalm(calledMs, calledMs + PROMPT_MS)) {
      if (answeredMs <= calledMs + PROMPT_MS && (answer?.type !== "error" || answer.code === "ACTOR_NOT_FOUND")) return;
      const invariant = this.#runningIn(id, calledMs, calledMs).length > 0 ? "found" : "gone";
      this.#history.breaks(invariant, `while all was calm, ${describe(call)} at ${answeredMs} ms`);
    } else if (this.#when.hasOnlyStops(calledMs, answeredMs) && this.#when.runs(replica, calledMs, answeredMs)) {
      const isImpatient = Math.abs(answeredMs - calledMs - SHORT_WAIT_MS) <= LOCAL_MS;
      if (answer?.type === "error" && answer.code === "ACTOR_UNAVAILABLE" && !isImpatient)
        this.#history.breaks("found", `during a graceful stop, ${describe(call)} at ${answeredMs} ms`);
    }
  }

  #checkAnswer(call: Call): void {
    const history = this.#history;
    const { answer, id, calledMs, answeredMs } = call;
    const isPresent = (each: string): boolean => this.#isSurelyPresent(each, calledMs, answeredMs);
    const isCalm = this.#when.isCalm(calledMs, answeredMs);
    if (answer === null) return;
    if (answer.type === "null" || (answer.type === "error" && answer.code === "ACTOR_NOT_FOUND")) {
      const wasInterrupted = answer.type === "error" && answer.outcome === "unknown";
      // An event that may have reached one start must not be repeated to its successor.
      const hasSuccessor = this.#runningIn(id, isCalm ? calledMs : 0, answeredMs).length > 1;
      if (isPresent(id) && !(wasInterrupted && hasSuccessor))
        history.breaks("found", `a healthy actor is reported as gone: ${describe(call)}`);
    } else if (answer.type === "view") {
      const start = history.starts.find(({ number }) => number === answer.start);
      if (start === undefined) return;
      if (start.id !== id || start.endedMs < calledMs) history.breaks("gone", `after its end, ${describe(call)}`);
      const isOutdated = this.#startsOf(id).some(
        (next) =>
          follows(next, start) &&
          next.resolvedMs < calledMs &&
          this.#when.isCalm(next.calledMs, answeredMs) &&
          isRegistered(next),
      );
      if (isOutdated) history.breaks("newest-wins", `after a newer start, ${describe(call)}`);
    } else if (answer.type === "total") {
      const { ids } = history.setup;
      const steady = ids.filter((each) => isPresent(each) && this.#runningIn(each, calledMs, answeredMs).length === 1);
      const most = ids.flatMap((each) => this.#runningIn(each, calledMs, answeredMs)).length;
      if (answer.total < steady.length || answer.total > most)
        history.breaks("found", `${describe(call)}, and not ${steady.length} to ${most}`);
    } else if (answer.type === "rows") {
      for (const each of history.setup.ids) {
        const running = this.#runningIn(each, calledMs, answeredMs);
        const rows = answer.rows.filter((row) => row.id === each);
        const isTrue = rows.every(({ replica, value }) =>
          running.some((start) => start.replica === replica && wasIn(start, value, calledMs, answeredMs)),
        );
        const isMissing = rows.length === 0 && running.length === 1 && isPresent(each);
        if (!isTrue || isMissing || rows.length > 1) history.breaks("found", `wrong about ${each}: ${describe(call)}`);
      }
    }
  }

  /** Whether a start had resolved with a running actor, and whichever start won since then ran in a healthy replica. */
  #isSurelyPresent(id: string, fromMs: number, toMs: number): boolean {
    const starts = this.#startsOf(id).filter(({ calledMs }) => calledMs <= toMs);
    const latest = starts.findLast(({ resolvedMs, endedMs }) => resolvedMs < Math.min(fromMs, endedMs));
    if (latest === undefined) return false;
    const contenders = starts.filter((start) => start === latest || this.#mayBeat(start, latest));
    const isSound = ({ end, endedMs, replica }: Start): boolean =>
      (endedMs > toMs || end === "replaced") && this.#when.isHealthy(replica, fromMs, toMs);
    return contenders.every(isSound) && contenders.some(({ endedMs }) => endedMs > toMs);
  }

  #checkWatch({ id, replica, calledMs, yields }: Watch): void {
    const history = this.#history;
    const name = `the watch of ${id} in ${replica}`;
    for (const { atMs, start } of yields) {
      // Nobody knows when the watch has asked, so the actor must have been there for a while.
      const fromMs = this.#when.isHealthy(replica, atMs, atMs) ? atMs - PROMPT_MS : calledMs;
      if (start === null && this.#isSurelyPresent(id, fromMs, atMs))
        history.breaks("found", `${name} reported a healthy actor as gone at ${atMs} ms`);
    }
    for (let atMs = calledMs + PROMPT_MS; atMs < this.#endMs; atMs += PROMPT_MS / 2) {
      const fromMs = atMs - PROMPT_MS;
      if (!this.#when.isCalm(fromMs, atMs) || !this.#when.runs(replica, fromMs, atMs)) continue;
      const running = this.#runningIn(id, fromMs, atMs);
      if (running.some((start) => start.calledMs > fromMs || start.endedMs <= atMs || start.crashesMs.length > 0))
        continue;
      const seen = yields.findLast((each) => each.atMs <= atMs)?.start;
      if (seen === (running[0]?.number ?? null)) continue;
      return history.breaks(running.length === 0 ? "gone" : "found", `${name} still shows ${seen} at ${atMs} ms`);
    }
  }
}

/** `start` has resolved, and not because it gave up waiting or the actor ended. */
function isRegistered({ calledMs, resolvedMs, endedMs }: Start): boolean {
  return resolvedMs < Math.min(endedMs, calledMs + START_WAIT_MS - LOCAL_MS);
}

function follows(later: Start, earlier: Start): boolean {
  return isRegistered(earlier) && earlier.resolvedMs < later.calledMs;
}

function wasIn({ states, crashesMs }: Start, value: unknown, fromMs: number, toMs: number): boolean {
  if (crashesMs.some((atMs) => atMs <= toMs)) return true;
  return states.some(
    (state, place) => state.value === value && state.atMs <= toMs && (states[place + 1]?.atMs ?? Infinity) >= fromMs,
  );
}
