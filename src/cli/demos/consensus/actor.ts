/** One of the three in the demo: a member of Raft, a candidate for the root, and a node below it that does what it is told. */
import { createNode, elect, type Node, type Term, type Transport } from "../../../index.js";
import { codeOf } from "../../../base/mishaps.js";
import { type RaftLog, raftLog, type RaftStatus } from "../../../raft.js";
import { barriers, hosting, locks, stores } from "../../../services.js";

export const MEMBERS = ["a", "b", "c"] as const;
export const ROOT = "shop";
export const WRITES = 25;
/** How long a silent process keeps its locks, milliseconds. */
export const LEASE_MS = 2_000;

/** A node that plays dead cannot give its lease back, and would warn of that. */

/** What it can be told, and answers. */
export interface Cues {
  readonly look: { readonly status: RaftStatus; readonly isRoot: boolean };
  /** The last value. */
  readonly write: number;
  readonly read: number;
  /** The token. */
  readonly lock: number;
  /** The generation. */
  readonly meet: number;
}

export interface Part {
  readonly member: string;
  readonly dir: string;
}

export class Actor {
  readonly #log: RaftLog;
  readonly #node: Node;
  readonly #started: Promise<unknown>;
  #root: Node | null = null;
  #term: Term | null = null;

  constructor({ member, dir }: Part, transport: Transport) {
    this.#log = raftLog({ member, members: MEMBERS, dir, transport, leaseMs: LEASE_MS });
    this.#node = createNode({ path: `${ROOT}.${member}`, transport, logger: "silent" });
    this.#started = this.#node.start();
    // What has ended the member, `look` throws.
    this.#stand(member, transport).catch(() => {});
  }

  /** On a machine that stands still for seconds, a lease this short is lost. */
  async perform<Cue extends keyof Cues>(cue: Cue): Promise<Cues[Cue]> {
    await this.#started;
    try {
      return await this.#acts[cue]();
    } catch (error) {
      if (codeOf(error) === "LEASE_LOST" || codeOf(error) === "BARRIER_BROKEN") return this.perform(cue);
      throw error;
    }
  }

  async end(): Promise<void> {
    await Promise.all([this.#root?.stop({ timeoutMs: 1 }), this.#node.stop({ timeoutMs: 1 }), this.#log.close()]);
  }

  readonly #acts: { readonly [Cue in keyof Cues]: () => Promise<Cues[Cue]> } = {
    look: async () => ({ status: await this.#log.status(), isRoot: this.#term?.isSure === true }),
    write: async () => {
      for (let count = 1; count <= WRITES; count++) await stores(this.#node).put("count", count);
      return WRITES;
    },
    read: async () => Number((await stores(this.#node).get("count"))?.value),
    lock: async () => (await locks(this.#node).acquire("stock")).token,
    meet: async () => {
      const barrier = await barriers(this.#node).open("done", { participants: MEMBERS.length });
      return (await barrier.arrive()).generation;
    },
  };

  async #stand(id: string, transport: Transport): Promise<void> {
    for await (const term of elect(ROOT, { log: this.#log, id })) {
      this.#term = term;
      this.#root = createNode({ path: ROOT, transport, logger: "silent", ...hosting(term) });
      this.#root.on("node.fenced", () => {});
      await this.#root.start();
      await this.#root.ended;
    }
  }
}
