/** Delivers the `sendToNode` events of all live and durable actors of a node. The node is their caller. */
import type { AnyEventObject } from "xstate";
import { rootOf } from "../../../protocol/path.js";
import { addService } from "../../core/services.js";
import { untilTrue } from "../../ending/shutdown.js";
import type { Endpoint } from "../../node.js";
import { runtimeOf } from "../../runtime-of.js";
import { machineHostOf } from "../host.js";
import { Outbox } from "./outbox.js";

const senders = new WeakMap<Endpoint, ActorsOutbox>();

/** `target` is as `sendToNode` takes it, and `actor` is the sender's `kind/id`. */
export function postForActor(node: Endpoint, target: string, event: AnyEventObject, actor: string | undefined): void {
  const outbox = senders.get(node) ?? new ActorsOutbox(node);
  senders.set(node, outbox);
  outbox.post(target, event, actor);
}

class ActorsOutbox {
  readonly #node: Endpoint;
  #outbox: Outbox;
  #isClosed = false;

  constructor(node: Endpoint) {
    this.#node = node;
    this.#outbox = this.#newOutbox();
    const finish = (): Promise<void> => this.#finish();
    // The node's own children stop after the first phase, and its durable actors may take steps until the second.
    addService(node, { drain: finish, lastAnswers: finish, failing: () => this.#close() });
  }

  post(target: string, event: AnyEventObject, actor: string | undefined): void {
    // An outbox sends for only a second after it was closed, and actors may go on for longer.
    if (this.#isClosed && this.#outbox.isEmpty) {
      this.#outbox = this.#newOutbox();
      this.#isClosed = false;
    }
    this.#outbox.post(this.#withAlias(target), event, actor);
    if (runtimeOf(this.#node).phase !== "running") this.#close();
  }

  /** A singleton is below only one of the replicas, and an actor may be in any. */
  #withAlias(target: string): string {
    const root = rootOf(this.#node.path);
    const id = typeof target === "string" ? rootOf(target) : root;
    return id !== root && runtimeOf(this.#node).owned.isSingleton(id) ? `${root}.${target}` : target;
  }

  #newOutbox(): Outbox {
    const projections = machineHostOf(this.#node)?.projections ?? null;
    return new Outbox(runtimeOf(this.#node), projections, { isForActors: true });
  }

  #close(): void {
    if (!this.#isClosed) this.#outbox.close();
    this.#isClosed = true;
  }

  #finish(): Promise<void> {
    const { core } = runtimeOf(this.#node);
    const closed = this.#outbox;
    this.#close();
    return untilTrue(core, () => closed.isEmpty, { deadlineAtMs: () => Infinity, wait: core.wait.bind(core) });
  }
}
