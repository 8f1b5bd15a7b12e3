/**
 * Limits the events in one request by the time that its host does not report. That is mostly the round trip and the commit,
 * which fewer events do not shorten. But a storage may take time for each event.
 * Without this limit, such an actor would store its events and answer none in time.
 *
 * A request is _slow_ if that time is over half of the timeout, so that the calls behind it are lost. After two slow
 * requests in a row, the next is a _trial_ with fewer events.
 *
 * TRL1. There is no limit until a trial, and none after a trial that was not clearly quicker.
 * TRL2. After such a trial, only a clearly longer request counts as slow, so a distant actor pays for one trial.
 * TRL3. A limit grows with each request that reaches it and is not slow, so a wrong one does not last.
 */

/** As shares of the timeout: what is slow, what a trial aims at, and up to where a limit grows at once. */
const SLOW_SHARE = 0.5;
const TRIAL_SHARE = 0.2;
const GROWN_SHARE = 0.4;
const GROWTH_MIN = 1.1;
/** One request is clearly longer than another if it takes this many times as long. */
const CLEARLY = 1.4;

export class TrialLimit {
  #eventsMax = Infinity;
  #wasSlow = false;
  /** What the request before the trial took; null unless the next request is a trial. */
  #beforeTrialMs: number | null = null;
  /** What the latest trial took that was not clearly quicker. */
  #fixedMs = 0;

  get eventsMax(): number {
    return this.#eventsMax;
  }

  answered(events: number, unreportedMs: number, timeoutMs: number): void {
    if (this.#beforeTrialMs !== null) return this.#endTrial(this.#beforeTrialMs, unreportedMs);
    const isSlow = events > 1 && unreportedMs > Math.max(SLOW_SHARE * timeoutMs, CLEARLY * this.#fixedMs); // TRL2
    const eventsPerTimeout = (events * timeoutMs) / Math.max(1, unreportedMs);
    if (isSlow && this.#wasSlow) return this.#beginTrial(unreportedMs, eventsPerTimeout);
    this.#wasSlow = isSlow;
    if (isSlow || events < this.#eventsMax) return;
    this.#eventsMax = Math.max(Math.ceil(GROWTH_MIN * events), Math.floor(GROWN_SHARE * eventsPerTimeout)); // TRL3
  }

  #beginTrial(slowMs: number, eventsPerTimeout: number): void {
    this.#wasSlow = false;
    this.#beforeTrialMs = slowMs;
    this.#eventsMax = Math.max(1, Math.floor(TRIAL_SHARE * eventsPerTimeout));
  }

  #endTrial(slowMs: number, trialMs: number): void {
    this.#beforeTrialMs = null;
    if (slowMs > CLEARLY * trialMs) return;
    this.#eventsMax = Infinity; // TRL1
    this.#fixedMs = trialMs;
  }
}
