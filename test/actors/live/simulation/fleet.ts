/** The replicas of a run: those of `startApp`, on a simulated network and log. One that ends is replaced. */
import { memoryActors } from "../../../../src/actors/state/memory.js";
import type { LiveActorsOf } from "../../../../src/app.js";
import { Closers } from "../../../../src/app/closers.js";
import { resolveAppOptions, type ResolvedAppOptions } from "../../../../src/app/options/options.js";
import { Replica } from "../../../../src/app/replica/replica.js";
import { timeoutsOf } from "../../../../src/app/options/timeouts.js";
import type { Logger, Transport } from "../../../../src/index.js";
import type { SimulatedHost } from "../../../../src/testing/world/simulated-host.js";
import type { SimulatedWorld } from "../../../../src/testing/world/simulated-world.js";
import { slowLink } from "../../../coordination/simulation/slow-link.js";
import { type Connection, simulatedLog } from "../../../log/simulation/simulated-log.js";
import { SimulatedServer } from "../../../log/simulation/simulated-server.js";
import type { Dice } from "../../../simulation/routes/setup.js";
import type { History } from "./history.js";
import type { Kinds } from "./machines.js";

export interface Stage {
  readonly world: SimulatedWorld;
  readonly dice: Dice;
  readonly history: History;
  readonly kinds: Kinds;
}

export interface Member {
  readonly name: string;
  readonly host: SimulatedHost;
  readonly app: Replica;
  readonly connections: LiveActorsOf;
  state: "starting" | "serving" | "ending";
}

const SKEWS_MS = [0, 0, 40, -40, 5_000, -5_000];
const ignore = (): void => {};

export class Fleet {
  readonly all: Member[] = [];
  /** Shared by all replicas, so a cut is an outage of the storage. */
  readonly storage: Connection = { cutUntilMs: 0 };
  onServing: (member: Member) => void = ignore;
  onKilled: (member: Member) => void = ignore;
  /** The replica that is cut off from all others, also from those that start meanwhile. */
  isolated: string | null = null;
  readonly #stage: Stage;
  readonly #server: SimulatedServer;
  readonly #actors = memoryActors();

  constructor(stage: Stage) {
    this.#stage = stage;
    this.#server = new SimulatedServer(stage.world.clock, stage.dice.random, { added: ignore, cut: ignore });
    this.#server.isCalm = true;
  }

  get serving(): Member[] {
    return this.all.filter(({ state }) => state === "serving");
  }

  add(): void {
    const { world, dice, history, kinds } = this.#stage;
    const { failoverMs, hasDurable, linkBytesPerMs } = history.setup;
    const name = `r${this.all.length + 1}`;
    const wallSkewMs = dice.pick(SKEWS_MS);
    const host = world.network.host(name, { wallSkewMs });
    if (this.isolated !== null) world.network.partition([this.isolated], [name]);
    const { clock, random } = host;
    const transport = linkBytesPerMs === undefined ? host.transport : narrowLink(host, linkBytesPerMs);
    const given = { name: "sim", storage: "memory", failoverMs, clock, shutdownTimeoutMs: failoverMs };
    const parts = { node: { random }, root: { random } };
    const actors = hasDurable ? [kinds.desk] : [];
    const resolved = resolveAppOptions({ ...given, parts, actors, logger: this.#logger(name) });
    // The address only tells the replica that others share its storage.
    const options = { ...resolved, path: `sim.replicas.${name}`, address: { kind: "jetstream" } } as ResolvedAppOptions;
    const log = { ...simulatedLog(this.#server, host, this.storage), silenceMs: timeoutsOf(options).silenceMs };
    const storage = { transport, log, actors: this.#actors, workflows: undefined };
    const app = new Replica(options, storage, new Closers(clock, ignore));
    const member: Member = { name, host, app, connections: app.live.of(kinds.connection), state: "starting" };
    this.all.push(member);
    history.note(`${name} starts, with its clock off by ${wallSkewMs} ms`);
    void this.#run(member);
  }

  kill(member: Member): void {
    const { history } = this.#stage;
    member.state = "ending";
    member.host.kill();
    this.onKilled(member);
    for (const start of history.starts) if (start.replica === member.name) history.ended(start, "killed");
  }

  async #run(member: Member): Promise<void> {
    const { history } = this.#stage;
    try {
      await member.app.start(new AbortController().signal);
    } catch (error) {
      history.note(`${member.name} did not start: ${String(error)}`);
      this.kill(member);
      return this.add();
    }
    member.state = "serving";
    history.note(`${member.name} serves`);
    this.onServing(member);
    const reason = await member.app.ended;
    if (member.state === "serving") history.breaks("outage", `${member.name} has ended by itself: ${reason}`);
  }

  #logger(name: string): Logger {
    const { history } = this.#stage;
    const log = (fields: object, text?: string): void => {
      const { event, id = "", err } = fields as { readonly event?: string; readonly id?: string; readonly err?: Error };
      history.note(`${name} logs ${event}: ${text}`);
      if (event === "live.crashed" && err?.stack?.includes("on purpose") === true) history.loggedCrashes.push(id);
      if (event !== "app.leading") return;
      for (const fault of history.faults)
        fault.hitsRoot ||= fault.toMs > history.now() && fault.replicas.includes(name);
    };
    const info = (fields: object, text?: string): void => {
      if ("event" in fields && fields.event === "app.leading") log(fields, text);
    };
    return { debug: ignore, info, warn: log, error: log };
  }
}

function narrowLink({ transport, clock }: SimulatedHost, bytesPerMs: number): Transport {
  return {
    ...slowLink(transport, clock, bytesPerMs),
    get connected() {
      return transport.connected;
    },
  };
}
