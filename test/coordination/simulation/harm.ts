/** All that can happen to processes, to the network between them, and to the log. */
import type { SimulatedClock, SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Connection } from "../../log/simulation/simulated-log.js";
import type { SimulatedServer } from "../../log/simulation/simulated-server.js";
import type { Truth } from "../../log/simulation/truth.js";
import type { Stage } from "./stage.js";

/** A process that is started again when it has died. */
export interface Place {
  readonly path: string;
  readonly host: SimulatedHost;
  /** To the log. */
  readonly connection: Connection;
}

export interface HarmPort {
  readonly stage: Stage;
  readonly clock: SimulatedClock;
  readonly network: SimulatedNetwork;
  readonly server: SimulatedServer;
  readonly truth: Truth;
  /** Of all processes. */
  readonly paths: readonly string[];
  /** Whether the log keeps all that it was given, in every run. @default false */
  readonly isLogSafe?: boolean;
  start(path: string): Place;
  /** Stops the node of a process in order. Without it, processes only crash. */
  stop?(host: SimulatedHost): Promise<void>;
}

export class Harm {
  readonly #port: HarmPort;
  readonly #places: Place[] = [];
  readonly #canLose: boolean;
  /** The log has lost something. */
  hasLost = false;
  faults = 0;
  /** Orderly stops that have not ended. A process that is killed meanwhile is started again without waiting. */
  readonly #stopping = new Set<Place>();
  #isOver = false;

  constructor(port: HarmPort) {
    this.#port = port;
    this.#canLose = port.stage.random() < 0.2 && port.isLogSafe !== true;
  }

  /** Wall clocks may jump only where the log keeps its records: docs/concepts/guarantees.md names this assumption. */
  get hostsWithFreeClocks(): readonly SimulatedHost[] {
    return this.#canLose ? [] : this.#places.map(({ host }) => host);
  }

  get isStopping(): boolean {
    return [...this.#stopping].some(({ host }) => host.isAlive);
  }

  begin(): void {
    const { random } = this.#port.stage;
    const maxDelayMs = 5 + random() ** 3 * 300;
    const faults = { drop: random() ** 2 * 0.1, duplicate: random() ** 2 * 0.1, maxDelayMs, reorder: random() < 0.5 };
    this.#port.network.setFaults(faults);
    for (const path of this.#port.paths) this.#places.push(this.#port.start(path));
  }

  /** One fault at random; it ends by itself. */
  do(): void {
    const { random } = this.#port.stage;
    const index = Math.floor(random() * this.#places.length);
    const place = this.#places[index] as Place;
    const forMs = 50 + random() ** 3 * 16_000;
    const acts: readonly (() => void)[] = [
      () => this.#kill(place, forMs, index),
      () => this.#pause(place, forMs),
      () => this.#disconnect(place, forMs),
      () => this.#cutFromLog(place, forMs),
      () => this.#hold(place, forMs),
      () => this.#partition(place, forMs),
      () => this.#lose(),
      () => this.#port.stage.note(this.#port.server.slowDown(4_000 + forMs)),
      ...(this.#port.stop === undefined
        ? []
        : [() => this.#deploy(place, forMs, index), () => this.#cutAndDeploy(forMs)]),
    ];
    this.faults++;
    acts[Math.floor(random() * acts.length)]?.();
  }

  /** A deploy: a new process beside the one at this path. */
  replace(path: string): void {
    const index = this.#places.findIndex((place) => place.path === path);
    const { host } = this.#places[index] as Place;
    if (!host.isAlive && !this.#isOver) return;
    this.#port.stage.note(`replace ${host.name}`);
    host.reconnect();
    this.#restart(index);
  }

  /** Everything works from now on. */
  end(): void {
    const { network, server, stage } = this.#port;
    stage.note("all is well");
    this.#isOver = true;
    server.isCalm = true;
    server.commitMs = 0;
    network.setFaults({});
    network.heal();
    for (const [index, { host, connection }] of this.#places.entries()) {
      host.resume();
      host.reconnect();
      connection.cutUntilMs = 0;
      if (!host.isAlive) this.#restart(index);
    }
  }

  #later(ms: number, act: () => void): void {
    this.#port.clock.setTimeout(() => (this.#isOver ? undefined : act()), ms);
  }

  #note(what: string, { host }: Place, forMs: number): void {
    this.#port.stage.note(`${what} ${host.name} for ${Math.round(forMs)} ms`);
  }

  #restart(index: number): void {
    const { path } = this.#places[index] as Place;
    this.#places[index] = this.#port.start(path);
  }

  #kill(place: Place, forMs: number, index: number): void {
    if (!place.host.isAlive) return;
    this.#note("kill", place, forMs);
    place.host.kill();
    this.#later(forMs, () => this.#restart(index));
  }

  /** A root's process stays a candidate. A leaf's process exits, and is started again. */
  #deploy(place: Place, forMs: number, index: number): void {
    if (!place.host.isAlive) return;
    this.#note("stop in order", place, forMs);
    this.#stopping.add(place);
    void this.#port.stop?.(place.host).then(() => {
      this.#stopping.delete(place);
      if (place.path.includes(".") && !this.#isOver) this.#kill(place, forMs / 4, index);
      else if (place.path.includes(".") && this.#places[index] === place) this.#restart(index);
    });
  }

  /** Cuts off one candidate for the root, and stops the others in order, twice, before a lease can run out. */
  #cutAndDeploy(forMs: number): void {
    const { random } = this.#port.stage;
    const roots = this.#places.filter(({ path }) => !path.includes("."));
    const cut = roots[Math.floor(random() * roots.length)] as Place;
    this.#disconnect(cut, 8_000 + forMs);
    for (const afterMs of [5_000 + random() * 2_000, 7_000 + random() * 2_000]) {
      for (const root of roots) if (root !== cut) this.#later(afterMs, () => this.#deploy(root, 0, 0));
    }
  }

  #pause(place: Place, forMs: number): void {
    this.#note("stop", place, forMs);
    place.host.pause(forMs);
  }

  /** From its servers: it cannot reach the log either. */
  #disconnect(place: Place, forMs: number): void {
    this.#note("disconnect", place, forMs);
    place.host.disconnect();
    this.#cutFromLog(place, forMs);
    this.#later(forMs, () => place.host.reconnect());
  }

  #cutFromLog({ connection }: Place, forMs: number): void {
    connection.cutUntilMs = this.#port.clock.now() + forMs;
  }

  #hold(place: Place, forMs: number): void {
    this.#note("hold back messages of", place, forMs);
    const release = this.#port.network.hold(place.host.name);
    this.#port.clock.setTimeout(release, forMs);
  }

  #partition(place: Place, forMs: number): void {
    const { network, stage } = this.#port;
    const names = this.#places.map(({ host }) => host.name);
    const some = names.filter(() => stage.random() < 0.4);
    const others = names.filter((name) => !some.includes(name));
    this.#note(`cut off ${some.join(", ")}, not`, place, forMs);
    if (stage.random() < 0.3) network.cut(some, others);
    else network.partition(some, others);
    this.#later(forMs, () => network.heal());
  }

  /** Nobody can know that somebody held a log that says that nobody does: docs/concepts/guarantees.md names this limit. */
  #lose(): void {
    const { server, truth, stage } = this.#port;
    if (!this.#canLose || stage.random() < 0.5) return;
    const last = server.last - Math.floor(stage.random() * 60);
    const isMadeAnew = stage.random() < 0.5;
    if (!isMadeAnew && !truth.isHeldAt(last)) return;
    this.hasLost = true;
    stage.note(isMadeAnew ? "the log is made anew" : `the log is restored to ${last}`);
    if (isMadeAnew) server.remake();
    else server.rewind(last);
  }
}
