/**
 * Copies of some values at several nodes of a tree, each of which accepts writes also while it is cut off. No host decides anything here:
 * the members tell each other what is new, by calls of the tree, and merge it.
 */
import { Replica, type ReplicaOptions } from "../../../machines/conflicts/replica.js";
import type { ConflictStrategy, Reading } from "../../../machines/conflicts/strategies.js";
import { InvalidOptionError, RequestRefusedError } from "../../base/errors.js";
import { callListener, surface } from "../../base/mishaps.js";
import type { Endpoint } from "../../node-api/node.js";
import { callable, known, list, record } from "../../base/option-checks.js";
import { assertPath } from "../../tree/protocol/path.js";
import { decodePayload, encodePayload } from "../../tree/protocol/payloads/payload.js";
import { type NewsPart, replicaContract, ReplicaPost } from "./replica-post.js";
import { type Reception, type ReplicaNews, ReplicaTeller } from "./replica-teller.js";
import { strategyOf, text } from "../client/request-checks.js";

export interface ReplicaOfTreeOptions {
  /**
   * Paths of all nodes that have a copy, this one's too; the same at each. What one of them has not got is kept for it.
   *
   * If a member will not return, remove it from this list, so that changes are no longer kept for it.
   */
  readonly members: readonly string[];
  /**
   * How concurrent writes to a key are resolved, by key prefix; the same at each member. @default reject for all
   */
  readonly strategies?: Readonly<Record<string, ConflictStrategy>>;
}

/** This node's copy. */
export interface ReplicaOfTree {
  readonly name: string;
  /** Members that this process has not heard yet. As long as there are some its writes are read here, and wait for the others. */
  readonly unmet: readonly string[];
  /** `value`, `none`, or with the strategy `reject` a `conflict` of all that was written. */
  get(key: string): Reading;
  /** Writes at once, whoever can be reached: plain data. @throws UnsupportedPayloadError, InvalidOptionError */
  put(key: string, value: unknown): void;
  delete(key: string): void;
  /** Keys that have a value, or a conflict. @default all */
  keys(prefix?: string): readonly string[];
  /** Calls back with the keys of which something new came from others. The returned function forgets the listener. */
  onChange(listener: (keys: readonly string[]) => void): () => void;
}

export interface Replicas {
  /**
   * This node's copy of that name, the same one each time. It lasts as long as the node, whose end tells the others what they lack.
   *
   * @throws InvalidOptionError, InvalidPathError
   */
  open(name: string, options: ReplicaOfTreeOptions): ReplicaOfTree;
}

const services = new WeakMap<Endpoint, ReplicasOfNode>();

/**
 * Values that some nodes of a tree share, and write also while they are cut off: see `ConflictStrategy` for what becomes of it then.
 *
 * @example
 * ```ts
 * const members = ["shop.berlin", "shop.paris"];
 * const tags = replicas(node).open("tags", { members, strategies: { "tags/": { type: "merge_function", merge: mergers.union } } });
 * tags.put("tags/A1", ["new"]);
 * ```
 */
export function replicas(node: Endpoint): Replicas {
  let service = services.get(node);
  if (service === undefined) services.set(node, (service = new ReplicasOfNode(node)));
  return service;
}

class ReplicasOfNode implements Replicas {
  readonly #node: Endpoint;
  readonly #open = new Map<string, OpenReplica>();

  constructor(node: Endpoint) {
    this.#node = node;
    node.serve(replicaContract, { tell: (part, { caller }) => this.#told(part, caller) });
    node.on("state.changed", ({ state }) => {
      if (state === "SYNCHRONIZED") for (const replica of this.#open.values()) replica.teller.tellAll();
    });
    node.onStop("replicas", async () => {
      await Promise.all(Array.from(this.#open.values(), (replica) => replica.close()));
    });
  }

  open(name: string, options: ReplicaOfTreeOptions): ReplicaOfTree {
    known("options", record("options", options), ["members", "strategies"]);
    const { members, strategies = {} } = options;
    for (const member of list("members", members)) assertPath("members", member);
    const { path } = this.#node;
    if (!members.includes(path)) throw new InvalidOptionError("members", members, `with ${path}, which opens it`);
    for (const [prefix, strategy] of Object.entries(strategies)) strategyOf(`strategies["${prefix}"]`, strategy);
    let replica = this.#open.get(text("name", name));
    if (replica === undefined) this.#open.set(name, (replica = new OpenReplica(this.#node, name, members, strategies)));
    return replica;
  }

  #told(part: NewsPart, caller: string | null): Reception {
    if (caller !== null && caller !== part.from) return "refused";
    return this.#open.get(part.replica)?.post.receive(part) ?? "refused";
  }
}

class OpenReplica implements ReplicaOfTree {
  readonly name: string;
  readonly post: ReplicaPost;
  readonly teller: ReplicaTeller;
  readonly #node: Endpoint;
  readonly #options: Pick<ReplicaOptions, "name" | "members" | "strategies">;
  #replica: Replica;
  readonly #listeners = new Set<(keys: readonly string[]) => void>();
  /** Codes of what was told once. */
  readonly #surfaced = new Set<string>();

  constructor(
    node: Endpoint,
    name: string,
    members: readonly string[],
    strategies: Readonly<Record<string, ConflictStrategy>>,
  ) {
    this.name = name;
    this.#node = node;
    this.#options = { name: node.path, members, strategies };
    this.#replica = new Replica({ ...this.#options, incarnation: Math.floor(node.clock.wallNow()) });
    this.post = new ReplicaPost({ node, replica: name, receive: (news) => this.#receive(news) });
    this.teller = new ReplicaTeller({
      clock: node.clock,
      replica: () => this.#replica,
      peers: [...new Set(members)].filter((member) => member !== node.path),
      send: (path, news, timeoutMs) => this.post.send(path, news, timeoutMs),
      failed: (code, error) => this.#surface(code, error),
    });
  }

  get unmet(): readonly string[] {
    return this.#replica.unmet;
  }

  get(key: string): Reading {
    // What it keeps nobody changes.
    return structuredClone(this.#replica.get(text("key", key)));
  }

  put(key: string, value: unknown): void {
    if (value === undefined) throw new InvalidOptionError("value", value, "plain data; delete(key) removes one");
    // As the others will have it.
    const written = decodePayload(encodePayload(value, "value"), "value");
    this.#replica.put(text("key", key), written, this.#node.clock.wallNow());
    this.teller.changed();
  }

  delete(key: string): void {
    this.#replica.delete(text("key", key), this.#node.clock.wallNow());
    this.teller.changed();
  }

  keys(prefix = ""): readonly string[] {
    return this.#replica.keys(prefix);
  }

  onChange(listener: (keys: readonly string[]) => void): () => void {
    callable("listener", listener);
    const call = (keys: readonly string[]): void => listener(keys);
    this.#listeners.add(call);
    return () => void this.#listeners.delete(call);
  }

  async close(): Promise<void> {
    if (await this.teller.close()) return;
    surface(
      new Error("no other member could be reached"),
      `what ${this.#node.path} wrote last to the replica ${this.name} is lost`,
    );
  }

  #receive(news: ReplicaNews): Reception {
    const nowMs = this.#node.clock.wallNow();
    if ("legacy" in news) {
      const inherited = this.#replica.inherit(news.legacy, nowMs);
      this.#changed(inherited ?? []);
      return inherited === null ? "refused" : "taken";
    }
    if (news.message.to > this.#replica.incarnation) this.#beginAfter(news.message.to);
    const merged = this.#replica.merge(news.message, nowMs);
    if ("changed" in merged) {
      this.#changed(merged.changed);
      this.teller.heard(news.message.from, { lacks: false });
      return "taken";
    }
    const { code } = merged.refusal;
    if (code !== "SUPERSEDED" && code !== "GAP") this.#surface(code, new RequestRefusedError(merged.refusal));
    else this.teller.heard(news.message.from, { lacks: true });
    return code === "SUPERSEDED" ? "replaced" : "refused";
  }

  /** The others know a later life, yet call this one: the clock was set back between the two. */
  #beginAfter(incarnation: number): void {
    const { waiting } = this.#replica.save();
    this.#replica = new Replica({ ...this.#options, incarnation: incarnation + 1 });
    for (const [key, { value }] of waiting) this.#replica.put(key, value, this.#node.clock.wallNow());
  }

  #changed(keys: readonly string[]): void {
    this.teller.changed();
    if (keys.length === 0) return;
    const complain = (thrown: unknown): void => surface(thrown, `a listener of the replica ${this.name} failed`);
    for (const listener of this.#listeners) callListener(listener, keys, complain);
  }

  #surface(code: string, error: unknown): void {
    if (this.#surfaced.has(code)) return;
    this.#surfaced.add(code);
    surface(error, `the replica ${this.name} at ${this.#node.path} does not agree with another member`);
  }
}
