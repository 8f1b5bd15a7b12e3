/**
 * The messages for one kind that this process has not declared, and of which it knows no host. They wait for a durable
 * kind, whose service may have yet to start. If the root lists live actors of that name instead, they go to those.
 */
import { firstOf } from "../../base/shared-listeners.js";
import type { Endpoint } from "../../node-api/node.js";
import { routerOf } from "../cluster/actors.js";
import type { LiveSender, LiveWay } from "../kind/messenger.js";
import { clientOf } from "./client.js";

type Wait = { readonly signal?: AbortSignal };

export interface UnplacedMessage {
  asDurable(wait: Wait): Promise<unknown>;
  readonly asLive: LiveWay;
  /** The kind is a live one, and none of its actors ran when the message was sent. */
  missed(): void;
}

export class UnplacedMessages {
  readonly #node: Endpoint;
  readonly #kind: string;
  /** Oldest first. Each can be withdrawn from its wait for a durable host. */
  readonly #waiting = new Map<UnplacedMessage, AbortController>();
  /** Those that the root has not been asked about. */
  readonly #unasked: UnplacedMessage[] = [];
  #asking: Promise<void> | null = null;
  #sender: LiveSender | null = null;

  constructor(node: Endpoint, kind: string) {
    this.#node = node;
    this.#kind = kind;
  }

  /** Settles when the message has been applied, given up or passed on. */
  async send(message: UnplacedMessage, wait: Wait): Promise<void> {
    if (this.#sender !== null && this.#isUnknownAsDurable) return message.asLive.send(this.#sender);
    const withdrawal = new AbortController();
    const { signal, forget } = firstOf(withdrawal.signal, wait.signal ?? withdrawal.signal);
    this.#waiting.set(message, withdrawal);
    this.#unasked.push(message);
    message.asLive.hold((this.#asking ??= this.#ask()));
    try {
      await message.asDurable({ signal });
    } catch (error) {
      if (!withdrawal.signal.aborted) throw error;
    } finally {
      forget();
      this.#waiting.delete(message);
    }
  }

  /** Then no message can have begun. */
  get #isUnknownAsDurable(): boolean {
    return routerOf(this.#node, this.#kind).isUnknown;
  }

  async #ask(): Promise<void> {
    while (this.#unasked.length > 0) {
      const asked = this.#unasked.splice(0);
      const sender = await this.#findSender(asked[0] as UnplacedMessage).catch(() => null);
      if (sender !== null && this.#isUnknownAsDurable)
        this.#passOn(sender, new Set([...asked, ...this.#unasked.splice(0)]));
    }
    this.#asking = null;
  }

  /** Resolves with null unless the name is only that of running live actors. */
  async #findSender({ asLive }: UnplacedMessage): Promise<LiveSender | null> {
    const router = routerOf(this.#node, this.#kind);
    const client = clientOf(this.#node);
    const isLive = await client.read(this.#kind, {}, async () => {
      await router.lookUp();
      return router.isUnknown && (await client.locator.hasActors(this.#kind));
    });
    return isLive ? await asLive.loadSender() : null;
  }

  #passOn(sender: LiveSender, recent: ReadonlySet<UnplacedMessage>): void {
    this.#sender = sender;
    for (const [message, withdrawal] of this.#waiting) {
      withdrawal.abort();
      if (recent.has(message)) message.asLive.send(sender);
      else message.missed();
    }
    this.#waiting.clear();
  }
}
