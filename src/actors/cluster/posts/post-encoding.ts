/** Checks a call that is stored as a post, and encodes it. */
import type { AnyEventObject } from "xstate";
import { shardOf } from "../../../../machines/actors/placement.js";
import { ActorError, UnsupportedPayloadError } from "../../../base/errors.js";
import { record, knownKeys } from "../../../base/option-checks.js";
import type { Covering, NameOf } from "../../../base/option-names.js";
import type { Meta } from "../../../tree/protocol/messages.js";
import { checkCreation, type Creation } from "../../kind/create-option.js";
import { checkEvent, checkId, checkKey } from "../../shard/checks.js";
import { encodeMessage, type Message } from "../../shard/messages/messages.js";
import { CREATION_MARK, type Post } from "../../state/posts.js";

export type PostCall =
  | { readonly operation: "post"; readonly id: string; readonly event: unknown }
  | { readonly operation: "create"; readonly id: string; readonly input: unknown };

interface PostDetails {
  readonly key: string | undefined;
  readonly create: Creation | undefined;
  readonly nowMs: number;
  readonly meta?: Meta | undefined;
}

/** No receiver in PostgreSQL can take more. */
const POST_BYTES_MAX = 5_000_000;
const NO_ACTOR = { kind: "", id: "" } as const;
const OPTIONS = {
  create: ["transaction", "idempotencyKey"],
  post: ["transaction", "idempotencyKey", "create"],
} as const;

/** Returns what the options say about the post. @throws InvalidOptionError, ActorError */
export function checkPost<Options extends { readonly idempotencyKey?: string; readonly create?: unknown }>(
  kind: string,
  call: PostCall,
  options: Options & Covering<NameOf<Options>, (typeof OPTIONS.post)[number]>,
): Pick<PostDetails, "key" | "create"> {
  checkId(call.id);
  knownKeys("options", record("options", options), OPTIONS[call.operation]);
  checkKey(options.idempotencyKey);
  if (call.operation === "post") checkEvent(kind, call.id, call.event);
  return { key: options.idempotencyKey, create: checkCreation(options.create) };
}

/** Takes a checked call. @throws ActorError */
export function encodePost(kind: string, call: PostCall, { key, create, nowMs, meta }: PostDetails): Post {
  const { id, operation } = call;
  const event = call.operation === "post" ? (call.event as AnyEventObject) : { type: "create", input: call.input };
  const message = { format: 1, from: NO_ACTOR, to: { kind, id }, event, sentAtMs: Math.floor(nowMs), meta } as const;
  const encoded = encode({ ...message, create, key }, operation);
  const marks = operation === "create" ? 1 : create === undefined ? 0 : 2;
  const data = marks === 0 ? encoded : Buffer.concat([Buffer.alloc(marks, CREATION_MARK), encoded]);
  return { kind, id, key, data, shardOf: (shards) => shardOf(id, shards) };
}

function encode(message: Message, operation: PostCall["operation"]): Uint8Array {
  let data: Uint8Array;
  try {
    data = encodeMessage(message);
  } catch (error) {
    if (!(error instanceof UnsupportedPayloadError)) throw error;
    const code = operation === "post" ? "ACTOR_INVALID_EVENT" : "ACTOR_NOT_STORABLE";
    throw new ActorError({ code, ...message.to, reason: error.message });
  }
  if (data.length <= POST_BYTES_MAX) return data;
  const what = operation === "post" ? "the post" : "the input";
  const reason = `${what} has ${data.length} bytes, and the limit is ${POST_BYTES_MAX}; store large data elsewhere, and post a reference`;
  throw new ActorError({ code: "ACTOR_TOO_LARGE", ...message.to, reason });
}
