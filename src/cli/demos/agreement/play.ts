/** The play from start to end: writers share a counter under a lock, and lose first the root, then the lock's holder. */
import { unlessAborted } from "../../../base/async/abort.js";
import { Deadline } from "../../../base/async/deadline.js";
import { realClock } from "../../../base/time/real-clock.js";
import type { NatsServer } from "../nats-server.js";
import type { Report } from "./actors.js";
import { openCounter, writeCount } from "./counter.js";
import { memoryStage } from "./memory-stage.js";
import { processStage } from "./process-stage.js";
import type { Stage, StageOptions } from "./stage.js";
import type { Story } from "./story.js";

export interface PlayOptions {
  /** Null to play in one process. */
  readonly server: NatsServer | null;
  readonly story: Story;
  /** Ends the demo early; everything that it started is ended too. */
  readonly signal: AbortSignal;
}

export interface PlayResult {
  readonly ok: boolean;
  /** What the counter says in the end, and how often one was added to it. */
  readonly count: number;
  readonly expected: number;
  /** From the kill of the root until another one led, milliseconds. */
  readonly takeoverMs: number;
  /** From the kill of the lock's holder until somebody else had written, milliseconds. */
  readonly releaseMs: number;
  /** A write of the dead holder that came late changed nothing. */
  readonly lateWriteRefused: boolean;
  readonly totalMs: number;
}

const CANDIDATES: readonly string[] = ["berlin", "oslo", "paris"];
const WRITERS: readonly string[] = ["a", "b", "c", "d"];
/** Who is killed while it holds the lock. */
const VICTIM = "b";
/** Of each writer. */
const ADDITIONS = 30;
const EXPECTED = WRITERS.length * ADDITIONS;
/** Far above what it takes on a busy machine, milliseconds. */
const LIMIT_MS = 120_000;

type Holding = Extract<Report, { readonly type: "holds" }>;

export async function play({ server, story, signal }: PlayOptions): Promise<PlayResult> {
  await using counter = await openCounter();
  const reports = new Reports(story);
  const options: StageOptions = { url: counter.url, tell: (report) => reports.tell(report) };
  await using stage = server === null ? memoryStage(options) : processStage(options, server);
  const timedOut = (): Error => new Error(`the demo was not done within ${LIMIT_MS} ms`);
  using limit = new Deadline({ clock: realClock, timeoutMs: LIMIT_MS, signal, timedOut });
  limit.follow(stage.broken);
  reports.signal = limit.signal;
  story.say(`Three candidates for one root, ${stage.description}.`);
  await begin(stage, story, reports);
  const takeoverMs = await loseRoot(stage, story, reports);
  const loss = await loseHolder(stage, story, reports, counter.url);
  await reports.until(() => reports.added === EXPECTED);
  story.say(`All writers have finished: the counter is ${counter.count}.`);
  const ok = counter.count === EXPECTED && loss.lateWriteRefused;
  return { ok, count: counter.count, expected: EXPECTED, takeoverMs, ...loss, totalMs: story.elapsedMs };
}

async function begin(stage: Stage, story: Story, reports: Reports): Promise<void> {
  for (const name of CANDIDATES) stage.candidate(name);
  await reports.until(() => reports.leader !== null);
  const others = CANDIDATES.filter((name) => name !== reports.leader);
  story.say(`${reports.leader} leads, ${others.join(" and ")} stand by.`);
  story.say("Four writers add to one counter, each when it has the lock. A letter is one addition:");
  for (const name of WRITERS) {
    stage.writer(name, { additions: ADDITIONS, freezesAfter: name === VICTIM ? (ADDITIONS * 2) / 3 : null });
  }
}

async function loseRoot(stage: Stage, story: Story, reports: Reports): Promise<number> {
  await reports.until(() => reports.added >= EXPECTED / 3 || reports.holding !== null);
  const { leader, terms } = reports;
  const sinceMs = story.elapsedMs;
  const how = await stage.kill(leader ?? "");
  story.say(`${leader}, the root, is killed: ${how}.`);
  await reports.until(() => reports.terms > terms);
  const takeoverMs = story.elapsedMs - sinceMs;
  story.say(`${reports.leader} leads, and knows who has the lock and who waits for it.`);
  return takeoverMs;
}

export async function loseHolder(stage: Pick<Stage, "kill" | "writer">, story: Story, reports: Reports, url: string) {
  await reports.until(() => reports.holding !== null);
  const { name, count, token } = reports.holding as Holding;
  const sinceMs = story.elapsedMs;
  const how = await stage.kill(name);
  const letter = name.toUpperCase();
  story.say(
    `${letter} is killed with the lock in its hands: ${how}. It has read ${count}, and not written ${count + 1}.`,
  );
  // By what it has read: the addition before may be told only now, by another process.
  await reports.until(() => reports.added > count);
  const releaseMs = story.elapsedMs - sinceMs;
  const lateWriteRefused = (await writeCount(url, token, count + 1)) === null;
  const verdict = lateWriteRefused ? "refused: its token is old" : "NOT refused";
  story.say(`${letter}'s lease has expired, and the others continue. Its last write arrives now, and is ${verdict}.`);
  stage.writer(name, { additions: ADDITIONS - reports.addedBy(name), freezesAfter: null });
  return { releaseMs, lateWriteRefused };
}

/** What the actors have told so far. */
export class Reports {
  leader: string | null = null;
  /** How often somebody has begun to lead. */
  terms = 0;
  holding: Holding | null = null;
  /** No wait outlives it. */
  signal: AbortSignal = new AbortController().signal;
  readonly #story: Story;
  readonly #added: string[] = [];
  readonly #waiting: (() => void)[] = [];

  constructor(story: Story) {
    this.#story = story;
  }

  get added(): number {
    return this.#added.length;
  }

  addedBy(name: string): number {
    return this.#added.filter((each) => each === name).length;
  }

  tell(report: Report): void {
    if (report.type === "holds") this.holding = report;
    else if (report.type === "leads") [this.leader, this.terms] = [report.name, this.terms + 1];
    else {
      this.#added.push(report.name);
      this.#story.mark(report.name.toUpperCase());
    }
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  async until(condition: () => boolean): Promise<void> {
    while (!condition()) await unlessAborted(new Promise<void>((resolve) => this.#waiting.push(resolve)), this.signal);
  }
}
