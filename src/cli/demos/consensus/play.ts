/** The demo's four acts: an election, a replication, a lock that outlives its holder and the leader, and a barrier. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Story } from "../agreement/story.js";
import { type Cues, LEASE_MS, MEMBERS, ROOT, WRITES } from "./actor.js";
import type { Cast, Player } from "./cast.js";

export interface PlayResult {
  readonly ok: boolean;
  /** From when all run until one leads. */
  readonly electionMs: number;
  readonly replicationMs: number;
  /** From the kill until another process is the root, and until another one has the lock. */
  readonly failoverMs: number;
  readonly lockHandoverMs: number;
  readonly written: number;
  readonly readAfterCrash: number;
  readonly tokens: readonly number[];
  readonly passedBarrier: number;
  readonly totalMs: number;
}

type View = Cues["look"];

const LOOK_MS = 10;

export class Play implements AsyncDisposable {
  readonly #cast: Cast;
  readonly #folder: string;
  readonly #story: Story;
  readonly #players = new Map<string, Player>();
  readonly #ends: Promise<void>[] = [];
  readonly #over = new AbortController();

  constructor(cast: Cast, folder: string, story: Story) {
    this.#cast = cast;
    this.#folder = folder;
    this.#story = story;
  }

  async run(): Promise<PlayResult> {
    const electionMs = await this.#elect();
    const replicationMs = await this.#replicate();
    const { victim, ...crash } = await this.#crash();
    const readAfterCrash = await this.#comeBack(victim);
    const passedBarrier = await this.#meet();
    const ok = readAfterCrash === WRITES && crash.tokens[1] > crash.tokens[0] && passedBarrier === MEMBERS.length;
    const totalMs = this.#story.elapsedMs;
    return { ok, electionMs, replicationMs, ...crash, written: WRITES, readAfterCrash, passedBarrier, totalMs };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#over.abort();
    for (const member of this.#players.keys()) this.#kill(member);
    await Promise.all(this.#ends);
  }

  async #elect(): Promise<number> {
    for (const member of MEMBERS) this.#start(member);
    await this.#look();
    const sinceMs = this.#story.elapsedMs;
    this.#story.say(`Election: ${MEMBERS.join(", ")} begin as followers, each with an empty folder.`);
    const { status } = await this.#until((views) => views.find((view) => view.status.role === "leader"));
    this.#story.say(`${status.member} has won the pre-vote and the vote of raft term ${status.raftTerm}.`);
    return this.#story.elapsedMs - sinceMs;
  }

  async #replicate(): Promise<number> {
    const root = await this.#root();
    await this.#player(root).perform("read");
    this.#story.say(`Replication: ${root} is the root, and writes ${WRITES} times; each waits for two of three disks.`);
    const sinceMs = this.#story.elapsedMs;
    await this.#player(root).perform("write");
    await this.#showLogs();
    return this.#story.elapsedMs - sinceMs;
  }

  async #crash() {
    const victim = await this.#root();
    const heir = victim === "a" ? "b" : "a";
    const first = await this.#player(victim).perform("lock");
    this.#story.say(`Crash: ${victim} has the lock with token ${first}, and ${heir} asks for it. ${victim} is killed.`);
    const sinceMs = this.#story.elapsedMs;
    this.#kill(victim);
    const [second, failoverMs] = await Promise.all([this.#player(heir).perform("lock"), this.#failOver(sinceMs)]);
    this.#story.say(`${victim}'s lease of ${LEASE_MS} ms is over: ${heir} has the lock with token ${second}.`);
    return { victim, failoverMs, lockHandoverMs: this.#story.elapsedMs - sinceMs, tokens: [first, second] as const };
  }

  async #failOver(sinceMs: number): Promise<number> {
    const root = await this.#root();
    const tookMs = this.#story.elapsedMs - sinceMs;
    this.#story.say(`${root} is the root after ${tookMs} ms, and knows who has the lock.`);
    return tookMs;
  }

  async #comeBack(member: string): Promise<number> {
    await Promise.all(this.#ends);
    this.#start(member);
    const count = await this.#player(member).perform("read");
    this.#story.say(`${member} starts again from its folder, catches up, and reads the count: ${count}.`);
    await this.#showLogs();
    return count;
  }

  /** Returns how many have passed together. */
  async #meet(): Promise<number> {
    this.#story.say("Barrier: no process continues until all three have arrived.");
    const passing = MEMBERS.map(async (member, place) => {
      await sleep(100 * place, null, { signal: this.#over.signal });
      this.#story.say(`${member} arrives.`);
      return this.#player(member).perform("meet");
    });
    const generations = await Promise.all(passing);
    this.#story.say("All three continue.");
    return generations.filter((each) => each === generations[0]).length;
  }

  /** Once all have committed what any had. */
  async #showLogs(): Promise<void> {
    const most = Math.max(...(await this.#look()).map(commitOf));
    for (const view of await this.#until((all) => (all.every((each) => commitOf(each) >= most) ? all : undefined))) {
      const log = view.status.logs[ROOT];
      this.#story.say(
        `  ${view.status.member}  ${log?.role.padEnd(9)} raft term ${log?.raftTerm}, ${commitOf(view)} entries committed`,
      );
    }
  }

  #root(): Promise<string> {
    return this.#until((views) => views.find(({ isRoot }) => isRoot)?.status.member);
  }

  async #until<Found>(find: (views: readonly View[]) => Found | undefined): Promise<Found> {
    for (;;) {
      const found = find(await this.#look());
      if (found !== undefined) return found;
      await sleep(LOOK_MS, null, { signal: this.#over.signal });
    }
  }

  #look(): Promise<readonly View[]> {
    return Promise.all([...this.#players.keys()].toSorted().map((member) => this.#player(member).perform("look")));
  }

  #player(member: string): Player {
    this.#over.signal.throwIfAborted();
    return this.#players.get(member) as Player;
  }

  #start(member: string): void {
    this.#over.signal.throwIfAborted();
    this.#players.set(member, this.#cast({ member, dir: join(this.#folder, member) }));
  }

  #kill(member: string): void {
    this.#ends.push((this.#players.get(member) as Player).kill());
    this.#players.delete(member);
  }
}

function commitOf({ status }: View): number {
  return status.logs[ROOT]?.commitIndex ?? 0;
}
