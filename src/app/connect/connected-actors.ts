/** `actors` of `connectApp`. */
import { randomUUID } from "node:crypto";
import type { ActorPostOptions } from "../../actors/cluster/posts/post.js";
import { checkPost, encodePost, type PostCall } from "../../actors/cluster/posts/post-encoding.js";
import { assertKindName, checkKind } from "../../actors/kind/actor-kind.js";
import { INBOX_LEDGER } from "../../actors/state/postgres/inbox-schema.js";
import { neverHosted, PostWriter } from "../../actors/state/postgres/post-writer.js";
import { joinTransaction } from "../../base/postgres/joined-transaction.js";
import { queryJson, type SqlSession } from "../../base/postgres/session.js";
import { realClock } from "../../base/time/real-clock.js";
import type { ConnectedActors } from "./api.js";
import type { PreparedDatabase } from "./prepared-database.js";
import type { Writer } from "./writer.js";

type Options = Partial<ActorPostOptions>;

export function connectedActors(writer: Writer): ConnectedActors {
  const { database } = writer;
  const posts = new PostWriter(database);
  let hasKinds = database.has("actor_kinds");
  const store = async (kind: string, call: PostCall, options: Options): Promise<void> => {
    const { create } = checkPost(kind, call, options);
    const { transaction, idempotencyKey } = options;
    // The key lets the writer repeat the call after the loss of its connection.
    const key = idempotencyKey ?? (transaction === undefined ? randomUUID() : undefined);
    const post = encodePost(kind, call, { key, create, nowMs: realClock.wallNow() });
    const run = async (session: SqlSession): Promise<void> => {
      hasKinds ||= await hasTableOfKinds(database, session);
      if (!hasKinds) throw neverHosted(kind, call.id);
      await posts.write(post, session);
    };
    await writer.write({ what: "the post", ledger: INBOX_LEDGER, transaction, isRepeatable: true, run });
  };
  return {
    of(given) {
      if (typeof given === "string") assertKindName("kind", given);
      const kind = typeof given === "string" ? given : checkKind("kind", given);
      return {
        kind,
        create: (id: string, input?: unknown, options: Options = {}) =>
          writer.call(() => store(kind, { operation: "create", id, input }, options)),
        post: (id, event, options = {}) => writer.call(() => store(kind, { operation: "post", id, event }, options)),
      };
    },
  };
}

/** The first replica that hosts actors creates it. */
async function hasTableOfKinds(database: PreparedDatabase, session: SqlSession): Promise<boolean> {
  const joined = await joinTransaction(database, session, { tables: {}, ledger: INBOX_LEDGER });
  const statement = "select to_json(to_regclass($1::text) is not null)::text as json";
  const [exists] = await queryJson<boolean>(joined, statement, [`${database.schema}.actor_kinds`]);
  return exists === true;
}
