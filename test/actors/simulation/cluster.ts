/** The processes of a run: a root, hosts and clients. A process that is killed or whose node ends is started again. */
import { type ActorHost, type ActorRetention, actors } from "../../../src/actors.js";
import { createClient, createNode, type Logger, memoryLog, type Node } from "../../../src/index.js";
import { codeOf, textOf } from "../../../src/mishaps.js";
import { hosting } from "../../../src/services.js";
import type { Here, SimulatedClock, SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Random } from "../../../src/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { Caller } from "./callers.js";
import type { Effects } from "./effects.js";
import type { Journal } from "./journal.js";
import { KIND, recorderKind } from "./machine.js";
import type { Storage } from "./storage.js";

export const ROOT = "shop";

export interface ClusterOptions {
  readonly clock: SimulatedClock;
  readonly network: SimulatedNetwork;
  readonly random: Random;
  readonly journal: Journal;
  readonly storage: Storage;
  readonly effects: Effects;
  readonly idleMs: number;
  readonly maxAwake: number;
  readonly retention: ActorRetention;
  readonly unmigratable: string | null;
}

export interface Member extends Caller {
  /** The name without the number of the process. */
  readonly role: string;
  readonly process: SimulatedHost;
  /** Null for a client. */
  readonly node: Node | null;
  readonly version: number;
  host: ActorHost | null;
}

export const LEASE_MS = 1_000;
/** How far the wall clock of a host may be off. */
const SKEW_MS = 200;
/** When a process is stopped that its successor has not displaced. */
const OVERLAP_MS = 5_000;
const ignore = (): void => {};

export class Cluster {
  /** The latest process of each role. A host's role begins with `h`, and a client's with `c`. */
  readonly members = new Map<string, Member>();
  /** The version of the machine with which hosts start. */
  version = 1;
  processes = 0;
  /** How many messages the roots have sent. */
  rootMessages = 0;
  readonly #options: ClusterOptions;

  constructor(options: ClusterOptions) {
    this.#options = options;
  }

  get hosts(): readonly Member[] {
    return [...this.members.values()].filter(({ role }) => role.startsWith("h"));
  }

  get clients(): readonly Member[] {
    return [...this.members.values()].filter(({ node }) => node === null);
  }

  start(role: string, version = this.version): Member {
    const { network, random, journal } = this.#options;
    const name = `${role}@${++this.processes}`;
    const process = network.host(name, { wallSkewMs: role.startsWith("h") ? (2 * random() - 1) * SKEW_MS : 0 });
    const here = { transport: process.transport, clock: process.clock, random: process.random };
    const options = { ...here, logger: this.#logger(name) };
    const node = role.startsWith("c") ? null : role === ROOT ? this.#root(options) : childOf(role, options);
    const endpoint = node ?? createClient({ root: ROOT, name: role, ...options });
    const member = { name, role, process, node, version, actors: actors(endpoint).of(KIND), host: null };
    const previous = this.members.get(role);
    previous?.process.clock.setTimeout(() => void previous.node?.stop(), OVERLAP_MS);
    this.members.set(role, member);
    journal.note(`start ${name}${role.startsWith("h") ? ` with version ${version}` : ""}`);
    if (node !== null) void this.#run(member, node);
    return member;
  }

  /** Ends the process. Another takes its role after the delay, unless one has already. */
  kill(member: Member, restartMs: number): void {
    member.process.kill();
    this.#options.clock.setTimeout(
      () => this.members.get(member.role) === member && this.start(member.role),
      restartMs,
    );
  }

  /** Stops a host gracefully, for good. */
  retire(member: Member): void {
    if (this.members.get(member.role) === member) this.members.delete(member.role);
    member.process.clock.defer(() => void member.node?.stop());
  }

  #root(here: Here): Node {
    const publish = here.transport.publish.bind(here.transport);
    here.transport.publish = (...args): void => {
      this.rootMessages++;
      publish(...args);
    };
    return createNode({ path: ROOT, ...here, ...hosting(memoryLog({ clock: here.clock })) });
  }

  async #run(member: Member, node: Node): Promise<void> {
    const { journal, random } = this.#options;
    if (member.role !== ROOT) void this.#host(member, node);
    node.start().catch(ignore);
    journal.note(`${member.name} has ended: ${JSON.stringify(await node.ended)}`);
    this.kill(member, pick(random, [10, 300]));
  }

  async #host(member: Member, node: Node): Promise<void> {
    const { storage, effects, journal, idleMs, maxAwake, retention, unmigratable } = this.#options;
    const kind = recorderKind(effects.of(node.clock), { version: member.version, idleMs, retention, unmigratable });
    try {
      member.host = await actors(node).host([kind], { state: storage.connect(member), leaseMs: LEASE_MS, maxAwake });
    } catch (error) {
      if (codeOf(error) !== "NODE_ENDED" && codeOf(error) !== "ACTOR_HOST_CONFLICT") {
        journal.violated("no-uncaught", `${member.name} cannot host: ${textOf(error)}`);
      }
      this.kill(member, 10);
    }
  }

  #logger(name: string): Logger {
    const { journal } = this.#options;
    const note = (fields: object, text?: string): void => {
      journal.note(`${name} logs: ${text}`);
      if ("event" in fields && fields.event === "actor.actionFailed") journal.violated("no-uncaught", `${text}`);
    };
    return { debug: ignore, info: ignore, warn: note, error: note };
  }
}

function childOf(role: string, here: Here): Node {
  return createNode({ path: `${ROOT}.${role}`, ...here });
}
