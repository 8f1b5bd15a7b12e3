/** `post(id, event, { transaction })`: checks the call, and stores the event as a message in the caller's transaction. */
import { shardOf } from "../../../machines/actors/placement.js";
import { ActorError, InvalidOptionError, UnsupportedPayloadError } from "../../errors.js";
import type { NodeCore } from "../../node/core/core.js";
import { known, record } from "../../option-checks.js";
import type { SqlSession } from "../../postgres/session.js";
import type { Meta } from "../../protocol/messages.js";
import { checkEvent, checkId, checkKey } from "../shard/checks.js";
import { encodeMessage, type Message } from "../shard/messages.js";
import type { ActorState } from "../state/state.js";
import type { Router } from "./router.js";

export interface ActorPostOptions {
  /** A client of `pg` with an open transaction in the actors' database, or an adapter with the same method `query`. */
  readonly transaction: SqlSession;
  /** Of the posts and calls to one actor with the same key, only the first is applied; 1 to 1,024 bytes. @default none */
  readonly idempotencyKey?: string;
}

/** No receiver in PostgreSQL can take more. */
const POST_BYTES_MAX = 5_000_000;
const NO_ACTOR = { kind: "", id: "" } as const;

/** For each node, the states by kind. The key null has the state of all other kinds. */
const states = new WeakMap<NodeCore, Map<string | null, ActorState>>();

/** Tells a node where its posts to a kind go. Null stands for all kinds that have no state of their own. */
export function postTo(core: NodeCore, kind: string | null, state: ActorState): void {
  states.set(core, (states.get(core) ?? new Map<string | null, ActorState>()).set(kind, state));
}

/** `given` is the option `state` of the handle. */
export async function post(
  router: Router,
  given: ActorState | undefined,
  id: string,
  event: unknown,
  options: ActorPostOptions,
): Promise<void> {
  const { kind, clock } = router;
  const { core } = router.runtime;
  checkId(id);
  known("options", record("options", options), ["transaction", "idempotencyKey"]);
  checkKey(options.idempotencyKey);
  checkEvent(kind, id, event);
  const state = given ?? states.get(core)?.get(kind) ?? states.get(core)?.get(null);
  const write = async (meta: Meta | null): Promise<void> => {
    if (state?.post === undefined) throw withoutPostgres(state);
    const [to, sentAtMs] = [{ kind, id }, Math.floor(clock.wallNow())];
    const data = encode({ format: 1, from: NO_ACTOR, to, event, sentAtMs, meta: meta ?? undefined });
    const stored = { ...to, key: options.idempotencyKey, data, shardOf: (shards: number) => shardOf(id, shards) };
    await state.post(stored, options.transaction);
  };
  const activity = { kind: "call", name: `actor.${kind}.post`, path: core.path, about: `${kind}/${id}` } as const;
  await (core.options.telemetry?.around({ ...activity, meta: null }, write) ?? write(null));
}

function encode(message: Message): Uint8Array {
  let data: Uint8Array;
  try {
    data = encodeMessage(message);
  } catch (error) {
    if (!(error instanceof UnsupportedPayloadError)) throw error;
    throw new ActorError({ code: "ACTOR_INVALID_EVENT", ...message.to, reason: error.message });
  }
  if (data.length <= POST_BYTES_MAX) return data;
  const reason = `the post has ${data.length} bytes, and the limit is ${POST_BYTES_MAX}; store large data elsewhere, and post a reference`;
  throw new ActorError({ code: "ACTOR_TOO_LARGE", ...message.to, reason });
}

function withoutPostgres(state: ActorState | undefined): InvalidOptionError {
  const problem =
    state === undefined
      ? "but this node knows no such storage; use send, or give of(kind, { state }) the result of postgresActors"
      : "but these are in another storage; use send";
  return new InvalidOptionError("transaction", undefined, "for actors that are stored in PostgreSQL", problem);
}
