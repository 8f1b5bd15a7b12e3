/** `post` and `create` with `transaction`: store a message for the actor in the caller's transaction. */
import { InvalidOptionError } from "../../../base/errors.js";
import type { NodeCore } from "../../../tree/node/core/core.js";
import type { SqlSession } from "../../../base/postgres/session.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import type { ActorState } from "../../state/state.js";
import { checkPost, encodePost, type PostCall } from "./post-encoding.js";
import type { Router } from "../calls/router.js";
import { type PostTarget, replicaContextOf } from "../../../node-api/replica-context.js";

export interface ActorPostOptions {
  /**
   * A client of `pg` with an open transaction in the actors' database, or an adapter with the same method `query`.
   * Required, except through `connectApp`.
   */
  readonly transaction: SqlSession;
  /** Of the posts and calls to one actor with the same key, only the first is applied; 1 to 1,024 bytes. @default none */
  readonly idempotencyKey?: string;
}

/** For each node, the states of the kinds that it hosts. */
const states = new WeakMap<NodeCore, Map<string, ActorState>>();

/** Tells a node where its posts to a kind go. */
export function postTo(core: NodeCore, kind: string, state: ActorState): void {
  states.set(core, (states.get(core) ?? new Map<string, ActorState>()).set(kind, state));
}

/** `given` is the option `state` of the handle. */
export async function post(
  router: Router,
  given: ActorState | undefined,
  call: PostCall,
  options: ActorPostOptions,
): Promise<void> {
  const { kind, clock } = router;
  const { core } = router.runtime;
  const checked = checkPost(kind, call, options);
  const state = given ?? states.get(core)?.get(kind) ?? replicaContextOf(core)?.actorState;
  const write = async (meta: Meta | null): Promise<void> => {
    if (state?.post === undefined) throw withoutPostgres(state, call);
    const details = { ...checked, nowMs: clock.wallNow(), meta: meta ?? undefined };
    await state.post(encodePost(kind, call, details), options.transaction);
  };
  const name = `actor.${kind}.${call.operation}`;
  const activity = { kind: "call", name, path: core.path, about: `${kind}/${call.id}` } as const;
  await (core.options.telemetry?.around({ ...activity, meta: null }, write) ?? write(null));
}

function withoutPostgres(state: PostTarget | undefined, { operation }: PostCall): InvalidOptionError {
  const remedy = operation === "post" ? "use send" : "leave it out";
  const problem =
    state === undefined
      ? `but this node knows no such storage; ${remedy}, or give of(kind, { state }) the result of postgresActors`
      : `but these are in another storage; ${remedy}`;
  return new InvalidOptionError("transaction", undefined, "for actors that are stored in PostgreSQL", problem);
}
