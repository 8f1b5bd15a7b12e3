/** Delivers the `sendToActor` messages of machines that are not stored: in order, and from memory. */
import { textOf, toError } from "../../base/mishaps.js";
import type { Timer } from "../../base/time/clock.js";
import { setLimit } from "../../base/time/manual-clock.js";
import type { Endpoint } from "../../tree/node/node.js";
import { encodePayload } from "../../tree/protocol/payload.js";
import { actors } from "../cluster/actors.js";
import { bindMessenger, type Messenger, type OutgoingMessage } from "../kind/messenger.js";
import { checkEvent, checkId } from "../shard/checks.js";
import { memoryOf } from "./live-memory.js";
import { liveError } from "./messages.js";
import { runtimeOf } from "../../tree/node/runtime-of.js";

/** As long as a durable actor's message is tried by default. */
const DELIVERY = { timeoutMs: 86_400_000 };

/** After this long without a delivery, the log says that messages wait, in milliseconds. */
const STALL_MS = 30_000;

/** What a waiting message takes beside its content. */
const MESSAGE_BYTES = 3_072;

const outboxes = new WeakMap<Endpoint, Outbox>();

/** From the first call on, `sendToActor` works in the machines of the node, and of the nodes below it in this process. */
export function outboxOf(node: Endpoint): Outbox {
  const outbox = outboxes.get(node) ?? new Outbox(node);
  if (!outboxes.has(node)) bindMessenger(outbox);
  outboxes.set(node, outbox);
  return outbox;
}

class Outbox implements Messenger {
  readonly node: Endpoint;
  readonly #inFlight = new Set<Promise<unknown>>();
  #warning: Timer | null = null;

  constructor(node: Endpoint) {
    this.node = node;
  }

  /** @throws InvalidOptionError, ActorError for what is no id or no event */
  send({ kind, id, event, create }: OutgoingMessage): void {
    checkId(id);
    checkEvent(kind, id, event);
    const { core } = runtimeOf(this.node);
    const { type } = event;
    const lost = (error: unknown): void => {
      const fields = { event: "live.messageLost", path: core.path, kind, id, type, err: toError(error) };
      core.log.warn(fields, `a message of sendToActor was given up: ${textOf(error)}`);
    };
    const memory = memoryOf(core);
    const whyFull = memory.whyFull();
    if (whyFull !== null) return lost(liveError({ kind, id }, "ACTOR_OVERLOADED", whyFull));
    const bytes = MESSAGE_BYTES + encodedBytesOf([event, create?.input ?? null]);
    const sent = actors(this.node)
      .of(kind)
      .send(id, event, create ? { ...DELIVERY, create } : DELIVERY);
    const settled: Promise<unknown> = sent.catch(lost).finally(() => {
      memory.add(-bytes);
      this.#settled(settled);
    });
    memory.add(bytes);
    this.#inFlight.add(settled);
    const warn = (): void => {
      const fields = { event: "live.messagesWaiting", path: core.path, kind, messages: this.#inFlight.size };
      if (!core.isOver)
        core.log.warn(fields, `messages of sendToActor wait; check the storage, and that a replica hosts ${kind}`);
    };
    this.#warning ??= setLimit(this.node.clock, warn, STALL_MS);
  }

  /** Resolves when the messages that are in flight now have been applied or given up. */
  async delivered(): Promise<void> {
    await Promise.all(this.#inFlight);
  }

  #settled(message: Promise<unknown>): void {
    this.#inFlight.delete(message);
    if (this.#warning !== null) this.node.clock.clearTimeout(this.#warning);
    this.#warning = null;
  }
}

function encodedBytesOf(content: unknown): number {
  try {
    return encodePayload(content, "event").length;
  } catch {
    // The delivery rejects such a message, with the reason.
    return 0;
  }
}
