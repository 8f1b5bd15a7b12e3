/** Writes posts to the table `actor_inbox`, in transactions of the application. */
import { ActorError } from "../../../base/errors.js";
import type { Database } from "../../../base/postgres/database.js";
import { joinTransaction, type TransactionNeeds } from "../../../base/postgres/joined-transaction.js";
import { queryJson, type SqlSession } from "../../../base/postgres/session.js";
import { CREATION_MARK, type Post } from "../posts.js";
import { toText } from "./encoding.js";
import { INBOX_LEDGER, IS_CREATION, IS_TOO_NEW } from "./inbox-schema.js";

const NEEDS: TransactionNeeds = { tables: { actor_inbox: "insert", actor_kinds: "select" }, ledger: INBOX_LEDGER };
const CREATION_NEEDS: TransactionNeeds = { ...NEEDS, routine: IS_CREATION };
const CREATE_OPTION_NEEDS: TransactionNeeds = { ...NEEDS, routine: IS_TOO_NEW };

export class PostWriter {
  readonly #database: Database;
  /** By kind. A kind keeps its number of shards (AST4). */
  readonly #shards = new Map<string, number>();
  /** The latest post in each transaction. A later one must not pass it while it looks its kind up. */
  readonly #latest = new WeakMap<object, Promise<unknown>>();

  constructor(database: Database) {
    this.#database = database;
  }

  async write(post: Post, transaction: SqlSession): Promise<void> {
    const joined = await joinTransaction(this.#database, transaction, needsOf(post));
    const insert = async (): Promise<unknown> => {
      const shard = post.shardOf(await this.#shardsOf(post, joined));
      const key = post.key === undefined ? null : toText(post.key);
      return joined.write(
        (isOpen) => `insert into ${this.#database.schema}.actor_inbox (kind, shard, id, key, data)
          select $1::text, $2::text::integer, $3::text, $4::text, decode($5::text, 'base64') where ${isOpen}
          returning 'true'::text as json`,
        [post.kind, `${shard}`, toText(post.id), key, Buffer.from(post.data).toString("base64")],
      );
    };
    const written = (this.#latest.get(transaction) ?? Promise.resolve()).then(insert, insert);
    this.#latest.set(transaction, written);
    await written;
  }

  /** Reads in the transaction, whose connection may be the pool's last one. */
  async #shardsOf({ kind, id }: Post, session: SqlSession): Promise<number> {
    const statement = `select shards::text as json from ${this.#database.schema}.actor_kinds where kind = $1::text`;
    const shards = this.#shards.get(kind) ?? (await queryJson<number>(session, statement, [kind]))[0];
    if (shards === undefined) throw neverHosted(kind, id);
    this.#shards.set(kind, shards);
    return shards;
  }
}

function needsOf({ data }: Post): TransactionNeeds {
  if (data[0] !== CREATION_MARK) return NEEDS;
  return data[1] === CREATION_MARK ? CREATE_OPTION_NEEDS : CREATION_NEEDS;
}

export function neverHosted(kind: string, id: string): ActorError {
  const reason = "no host has ever run the kind on this database; check its name, or start a host first";
  return new ActorError({ code: "ACTOR_KIND_UNKNOWN", kind, id, reason });
}
