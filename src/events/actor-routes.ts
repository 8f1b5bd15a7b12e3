/**
 * How questions and replies reach live and durable actors. That code is in a higher layer and is large, so a process that
 * has only nodes loads it at its first need.
 */
import type { AnyEventObject } from "xstate";
import type { Hindrance } from "../tree/protocol/post.js";
import type { AskingActor, Reply } from "../tree/protocol/reply.js";
import type { NodeCore } from "../tree/node/core/core.js";

export interface ActorQuestion extends AskingActor {
  readonly event: AnyEventObject;
  readonly create: { readonly input?: unknown } | undefined;
  readonly idempotencyKey: string | undefined;
}

export interface ActorReply extends AskingActor {
  readonly event: Reply;
  /** The claim (`sender-claims.ts`) that names the machine which replies. */
  readonly sender: string;
}

export interface ActorRoutes {
  /** Sends as `sendToActor` does. `kind` is as the user has given it. */
  ask(system: object, kind: object | string, question: ActorQuestion): void;
  /** Sends a reply to a durable actor on the way of this node's own messages. Returns false if it has no such way. */
  reply(node: object, reply: ActorReply): boolean;
  /** At the root: sends a reply to a durable actor for the node `from`, which may have no permission to do so. */
  relay(root: object, from: string, reply: ActorReply): Hindrance | undefined;
  /** Resolves when the node's events for this live actor have arrived or are lost. Undefined if it has none in flight. */
  earlierEvents(node: object, actor: AskingActor): Promise<unknown> | undefined;
}

interface Loader {
  /** Null until it is loaded. */
  routes: ActorRoutes | null;
  /** Set by `createNode`. */
  load: (() => Promise<ActorRoutes>) | null;
}

export const actorCode: Loader = { routes: null, load: null };

let loading: Promise<void> | undefined;

/** Resolves when `actorCode.routes` is set, or a failure to load it has been logged. */
export function loadActorRoutes(core: NodeCore): Promise<void> {
  return (loading ??= load().catch((error: unknown) => core.complain("loading the code for actors", error)));
}

async function load(): Promise<void> {
  actorCode.routes ??= (await actorCode.load?.()) ?? null;
}
