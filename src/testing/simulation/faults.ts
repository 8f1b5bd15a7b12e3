/** Carries out a schedule of faults; everything done is undone by `end`. */
import { seededRandom } from "../world/prng.js";
import { comeAndGo } from "./coming-child.js";
import type { Fault, FaultKind, FaultSchedule } from "./schedule.js";
import { isActive, isLiving, pausedMs, type SimulatedProcess, type Span } from "./process.js";
import type { SimulatedTree } from "./simulated-tree.js";
import type { Workload } from "./workload.js";

/** When a rolling deploy starts the newer process, and for how long there is work, milliseconds. */
const ROLLOUT_AFTER_MS = 300;
const ROLLOUT_WORK_MS = 1_500;

export class Faults {
  readonly log: string[] = [];
  readonly #tree: SimulatedTree;
  readonly #workload: Workload;
  readonly #undo = new Set<() => void>();
  #isOver = false;

  constructor(tree: SimulatedTree, workload: Workload, schedule: FaultSchedule) {
    this.#tree = tree;
    this.#workload = workload;
    tree.network.setFaults(schedule.network);
    for (const fault of schedule.faults) this.#later(fault.atMs, () => this.#acts[fault.kind](fault), false);
  }

  /** Ends all faults now: who is dead is started again, who is paused continues, the network is good. */
  end(): void {
    this.#isOver = true;
    for (const undo of this.#undo) undo();
    this.#tree.network.heal();
    this.#tree.network.setFaults({});
    this.#tree.startFailure = 0;
    this.#tree.revive();
    this.#note("over");
  }

  #note(what: string): void {
    this.log.push(`${Math.round(this.#tree.nowMs)} ${what}`);
    this.#tree.journal.note(`fault: ${what}`);
  }

  /** Acts later, or when the faults end if it `undoes` something. */
  #later(afterMs: number, act: () => void, undoes = true): void {
    const once = (): void => {
      if (this.#undo.delete(once) && (undoes || !this.#isOver)) act();
    };
    this.#undo.add(once);
    this.#tree.clock.setTimeout(once, afterMs);
  }

  readonly #acts: Readonly<Record<FaultKind, (fault: Fault) => void>> = {
    kill: ({ path, forMs }) => this.#kill(this.#tree.holder(path), forMs),
    killAtMessage: this.#ifActive((process, fault) => this.#killAtMessage(process, fault)),
    massKill: (fault) => this.#massKill(fault),
    storm: (fault) => this.#storm(fault),
    pause: ({ path, forMs }) => this.#pause(this.#active(path), forMs),
    stall: ({ path, forMs }) => this.#repeat(path, { times: 4, everyMs: 700, pauseMs: Math.min(forMs, 650) }),
    slow: ({ path }) => this.#repeat(path, { times: 20, everyMs: 120, pauseMs: 90 }),
    disconnect: this.#ifActive((process, { forMs }) => this.#disconnect(process, forMs)),
    hold: this.#ifActive((process, { forMs }) => this.#hold(process, forMs)),
    blackout: ({ forMs }) => this.#blackout(forMs),
    partition: (fault) => this.#partition(fault),
    rival: ({ path }) => this.#rival(path),
    rollout: (fault) => this.#rollout(fault),
    usurp: this.#ifActive((process, fault) => this.#usurp(process, fault)),
    feud: ({ path }) => this.#feud(path),
    redeploy: this.#ifActive((process, { forMs }) => this.#redeploy(process, forMs)),
    shutdown: this.#ifActive((process, { forMs }) => this.#shutdown(process, forMs)),
    fail: this.#ifActive((process) => this.#fail(process, { dependencyDown: false })),
    dependencyDown: this.#ifActive((process) => this.#fail(process, { dependencyDown: true })),
    recover: ({ path }) => this.#active(path)?.node.recover(),
    child: this.#ifActive((process, fault) => this.#child(process, fault)),
  };

  /** A fault that does nothing unless a process at its path can act. */
  #ifActive(act: (process: SimulatedProcess, fault: Fault) => void): (fault: Fault) => void {
    return (fault) => {
      const process = this.#active(fault.path);
      if (process !== undefined) act(process, fault);
    };
  }

  #active(path: string): SimulatedProcess | undefined {
    return this.#tree.claimants(path).findLast(isActive);
  }

  #kill(process: SimulatedProcess | undefined, forMs: number): void {
    if (process === undefined) return;
    this.#note(`kill ${process.name} for ${forMs}`);
    const paths = this.#tree.everyone().filter(({ host }) => host === process.host);
    this.#tree.kill(process);
    this.#later(forMs, () => {
      for (const { path } of paths) this.#tree.reviveOne(path);
    });
  }

  /** Just before it sends, or reads, its next message but some. */
  #killAtMessage(process: SimulatedProcess, { forMs, draw }: Fault): void {
    const nth = 1 + Math.floor(draw * 20);
    const direction = (draw * 1_000) % 1 < 0.5 ? "sent" : "received";
    this.#note(`kill ${process.name} at its message ${nth} ${direction}`);
    process.host.atMessage(nth, direction, () => {
      if (!this.#isOver) this.#kill(process, forMs);
    });
  }

  #massKill({ forMs, draw }: Fault): void {
    const random = seededRandom(Math.floor(draw * 2 ** 31));
    for (const process of this.#tree.living()) if (random() < 0.5 && isLiving(process)) this.#kill(process, forMs);
  }

  /** Kills a path again and again as soon as it is back. */
  #storm({ path, draw }: Fault): void {
    let left = 2 + Math.floor(draw * 6);
    const strike = (): void => {
      const process = this.#active(path);
      if (this.#isOver || left-- === 0) return;
      if (process !== undefined) this.#kill(process, 100);
      this.#tree.clock.setTimeout(strike, 400);
    };
    strike();
  }

  #pause(process: SimulatedProcess | undefined, forMs: number): void {
    if (process === undefined) return;
    this.#note(`pause ${process.name} for ${forMs}`);
    this.#later(forMs, this.#tree.pause(process));
  }

  /** An event loop that is blocked for a moment, again and again. */
  #repeat(path: string, { times, everyMs, pauseMs }: { times: number; everyMs: number; pauseMs: number }): void {
    for (let i = 0; i < times; i++) {
      this.#later(1 + i * everyMs, () => this.#pause(this.#active(path), pauseMs), false);
    }
  }

  #disconnect(process: SimulatedProcess, forMs: number): void {
    this.#note(`disconnect ${process.name} for ${forMs}`);
    process.host.disconnect();
    const heal = this.#cutOff([process]);
    this.#later(forMs, () => {
      process.host.reconnect();
      heal();
    });
  }

  /** What it sends and is sent comes late, all at once. */
  #hold(process: SimulatedProcess, forMs: number): void {
    this.#note(`hold messages of ${process.name} for ${forMs}`);
    const heal = this.#cutOff([process]);
    const release = this.#tree.network.hold(process.host.name);
    this.#later(forMs, () => {
      release();
      heal();
    });
  }

  /** The server is gone: everybody is disconnected at once, and sends late what it kept. */
  #blackout(forMs: number): void {
    const living = this.#tree.everyone();
    this.#note(`blackout for ${forMs}`);
    for (const { host } of living) host.disconnect();
    const heal = this.#cutOff(living);
    this.#later(forMs, () => {
      for (const { host } of living) host.reconnect();
      heal();
    });
  }

  #partition({ path, forMs, draw }: Fault): void {
    const isInside = (process: SimulatedProcess): boolean => `${process.path}.`.startsWith(`${path}.`);
    const living = this.#tree.everyone();
    const here = living.filter(isInside).map(({ host }) => host.name);
    const there = living.filter((process) => !isInside(process)).map(({ host }) => host.name);
    this.#note(`partition below ${path} for ${forMs}: ${draw < 0.5 ? "both ways" : draw < 0.75 ? "out" : "in"}`);
    if (draw < 0.75) this.#tree.network.cut(here, there);
    if (draw < 0.5 || draw >= 0.75) this.#tree.network.cut(there, here);
    const span: Span = [this.#tree.nowMs, Infinity];
    this.#tree.cutOffs.push(span);
    this.#later(forMs, () => {
      this.#tree.network.heal();
      span[1] = this.#tree.nowMs;
    });
  }

  /** Notes that messages of these do not arrive in time; the returned function notes the end of it. */
  #cutOff(processes: readonly SimulatedProcess[]): () => void {
    const span: Span = [this.#tree.nowMs, Infinity];
    const hosts = new Set(processes.map(({ host }) => host));
    for (const process of this.#tree.everyone()) if (hosts.has(process.host)) process.cutOffs.push(span);
    return () => {
      span[1] = this.#tree.nowMs;
    };
  }

  /** A second process claims the path: a deployment that starts the new one before it ends the old one. */
  #rival(path: string): void {
    if (this.#tree.holder(path) === undefined) return;
    this.#note(`rival at ${path}`);
    this.#tree.spawn(path);
  }

  /** A deployment replaces a process that is at work, and has work all the while. */
  #rollout({ path, draw }: Fault): void {
    if (this.#tree.claimants(path).length !== 1) return;
    this.#note(`rollout at ${path}`);
    const random = seededRandom(Math.floor(draw * 2 ** 31));
    for (let atMs = 1; atMs < ROLLOUT_WORK_MS; atMs += 100) {
      this.#later(atMs, () => void this.#workload.employ(path, random), false);
    }
    this.#later(ROLLOUT_AFTER_MS, () => this.#tree.spawn(path), false);
  }

  /** A process stands still, another one takes its place meanwhile, and it wakes. */
  #usurp(process: SimulatedProcess, { path, forMs, draw }: Fault): void {
    this.#pause(process, 2_500 + forMs);
    this.#later(100 + draw * 1_000, () => this.#rival(path), false);
  }

  /** Two deployments of one path, each of which starts again when it is fenced. */
  #feud(path: string): void {
    if (this.#tree.holder(path) === undefined || path === "t") return;
    this.#note(`feud at ${path}`);
    let left = 6;
    const join = (): void => {
      if (this.#isOver || left-- === 0 || this.#tree.claimants(path).length > 2) return;
      const rival = this.#tree.spawn(path);
      rival.node.on("node.ended", ({ reason }) => {
        if (reason === "fenced" || reason === "duplicatePath") this.#tree.clock.setTimeout(join, 300);
      });
    };
    join();
    join();
  }

  #redeploy(process: SimulatedProcess, forMs: number): void {
    this.#note(`redeploy ${process.name}`);
    process.isDismissed = true;
    this.#endWithin(process, 2_000, process.node.stop({ timeoutMs: 2_000 }));
    this.#later(forMs, () => this.#tree.reviveOne(process.path));
  }

  #shutdown(process: SimulatedProcess, forMs: number): void {
    this.#note(`shut down below ${process.name}`);
    process.isDismissed = true;
    this.#endWithin(process, 3_000, process.node.shutdownTree({ timeoutMs: 3_000 }));
    this.#later(forMs, () => this.#tree.revive());
  }

  #fail(process: SimulatedProcess, options: { readonly dependencyDown: boolean }): void {
    this.#note(`fail ${process.name}`);
    process.node.fail("the test says so", options);
  }

  /** A child that comes and goes at run time. */
  #child(process: SimulatedProcess, { draw }: Fault): void {
    this.#note(`child at ${process.name}`);
    void comeAndGo(this.#tree, process, seededRandom(Math.floor(draw * 2 ** 31)));
  }

  /** Whoever ends in order does so by its deadline. */
  #endWithin(process: SimulatedProcess, timeoutMs: number, ended: Promise<void>): void {
    const atMs = this.#tree.nowMs;
    const check = async (): Promise<void> => {
      await ended;
      const lateMs = this.#tree.nowMs - atMs - timeoutMs - pausedMs(process, atMs, this.#tree.nowMs);
      const { journal } = this.#tree;
      if (lateMs > 200) journal.violated("shutdown-deadline", `${process.name} ended ${lateMs} ms after its deadline`);
      if (isLiving(process)) journal.violated("shutdown-deadline", `${process.name} has stopped, but lives`);
    };
    void check();
  }
}
