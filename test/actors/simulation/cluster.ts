/** The processes of a run: a root, hosts and clients. A process that is killed or whose node ends is started again. */
import type { AnyStateMachine } from "xstate";
import { type ActorHost, type ActorKind, actors } from "../../../src/actors.js";
import { createClient, createNode, type Logger, type Node } from "../../../src/index.js";
import { codeOf, textOf } from "../../../src/base/mishaps.js";
import type { hosting } from "../../../src/services.js";
import { type Here, type SimulatedClock, type SimulatedHost, SimulatedNetwork } from "../../../src/testing/index.js";
import type { Random } from "../../../src/base/time/clock.js";
import { pick } from "../../workflows/simulation/dags.js";
import type { Caller } from "./callers.js";
import type { Journal } from "./journal.js";
import { KIND } from "./machine.js";
import type { Settings } from "./settings.js";
import type { Storage } from "./storage.js";

export const ROOT = "shop";

/** What the processes run. */
export interface Program {
  hosting(process: SimulatedHost): ReturnType<typeof hosting>;
  kind(member: Member, node: Node): ActorKind;
  /** The machine of each host's node, if any. */
  readonly hostMachine?: AnyStateMachine | undefined;
}

export interface ClusterOptions {
  readonly clock: SimulatedClock;
  readonly network: SimulatedNetwork;
  readonly random: Random;
  readonly journal: Journal;
  readonly storage: Storage;
  readonly program: Program;
  readonly settings: Pick<Settings, "limits">;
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
export const SKEW_MS = 200;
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
  /** The `event`s of all warnings and errors. */
  readonly logged = new Set<string>();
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
    const machine = this.#options.program.hostMachine;
    const child = (): Node => createNode({ path: `${ROOT}.${role}`, ...options, ...(machine && { machine }) });
    const node = role.startsWith("c") ? null : role === ROOT ? this.#root(process, options) : child();
    const endpoint = node ?? createClient({ root: ROOT, name: role, ...options });
    const member = { name, role, process, node, version, actors: actors(endpoint).of(KIND), host: null };
    const previous = this.members.get(role);
    previous?.process.clock.setTimeout(() => void previous.node?.stop(), OVERLAP_MS);
    this.members.set(role, member);
    journal.note(`start ${name}${role.startsWith("h") ? ` with version ${version}` : ""}`);
    if (node !== null) void this.#run(member, node);
    return member;
  }

  /** Starts a root that is also a host, on a network of its own. It is no member, and is not started again. */
  startApart(): Member {
    const { clock, random } = this.#options;
    const name = `apart@${++this.processes}`;
    const process = new SimulatedNetwork({ clock, random }).host(name);
    const node = this.#root(process, {
      transport: process.transport,
      clock: process.clock,
      random,
      logger: this.#logger(name),
    });
    const member = {
      name,
      role: "apart",
      process,
      node,
      version: this.version,
      actors: actors(node).of(KIND),
      host: null,
    };
    void this.#host(member, node);
    node.start().catch(ignore);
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

  #root(process: SimulatedHost, here: Here & { readonly logger: Logger }): Node {
    const publish = here.transport.publish.bind(here.transport);
    here.transport.publish = (...args): void => {
      this.rootMessages++;
      publish(...args);
    };
    return createNode({ path: ROOT, ...here, ...this.#options.program.hosting(process) });
  }

  async #run(member: Member, node: Node): Promise<void> {
    const { journal, random } = this.#options;
    if (member.role !== ROOT) void this.#host(member, node);
    node.start().catch(ignore);
    journal.note(`${member.name} has ended: ${JSON.stringify(await node.ended)}`);
    this.kill(member, pick(random, [10, 300]));
  }

  async #host(member: Member, node: Node): Promise<void> {
    const { storage, program, journal, settings } = this.#options;
    const kind = program.kind(member, node);
    try {
      member.host = await actors(node).host([kind], {
        state: storage.connect(member),
        leaseMs: LEASE_MS,
        ...settings.limits,
      });
    } catch (error) {
      const text = `${member.name} cannot host: ${textOf(error)}`;
      const isStorage = text.includes("injected");
      if (isStorage || codeOf(error) === "NODE_ENDED" || codeOf(error) === "ACTOR_HOST_CONFLICT") journal.note(text);
      else journal.violated("no-uncaught", text);
      this.kill(member, isStorage ? LEASE_MS : 10);
    }
  }

  #logger(name: string): Logger {
    const { journal } = this.#options;
    const note = (fields: object, text?: string): void => {
      journal.note(`${name} logs: ${text}`);
      const { event, action } = fields as { readonly event?: string; readonly action?: string };
      this.logged.add(event ?? "");
      // A paused actor takes no events of its own. `Effects` notices any other that is dropped.
      if (event === "actor.actionFailed" && action !== "send") journal.violated("no-uncaught", `${text}`);
    };
    return { debug: ignore, info: ignore, warn: note, error: note };
  }
}
