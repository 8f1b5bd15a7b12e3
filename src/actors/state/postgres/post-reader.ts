/** Finds and takes the posts of all claims within one generation of the server. One poll serves all kinds and shards. */
import { isOutage } from "../../../base/postgres/errors.js";
import { GroupCommit } from "../../../base/async/group-commit.js";
import { floorSql, type InboxAnswer, InboxPoll } from "../../../base/postgres/inbox-poll.js";
import { POLL_MS } from "../../../base/postgres/work-poll.js";
import { realClock } from "../../../base/time/real-clock.js";
import type { PostListener, PostPage, PostQuery, ShardPosts } from "../posts.js";
import type { ClaimStatements } from "./claim-statements.js";
import { fromBase64, fromText, toJsonList, toTime } from "./encoding.js";
import { INBOX_LEDGER, POSTS_FLOOR, TAKES_CREATE_OPTION, TAKES_CREATIONS } from "./inbox-schema.js";
import { LOCKED_ANSWER_BYTES } from "./statements.js";

export interface PostClaim {
  readonly kind: string;
  readonly shard: number;
  readonly token: number;
  readonly ended: Promise<void>;
}

interface Take extends PostQuery, Omit<PostClaim, "ended"> {}

type PostedShards = readonly (readonly [kind: string, shard: number, firstOrdinal: number])[];
type PostRows = readonly (readonly [sequence: number, id: string, data: string])[];
/** The posts are null if they are too large to be sent while their shard is locked. */
type PageRow = readonly [hasMore: boolean, posts: PostRows | null];

/** While the database has never had a post. */
const TABLE_POLL_MS = 1_000;
/** Of one statement. */
const TAKES_MAX = 16;
/** A page can end with a post of megabytes. Pages beyond this size of an answer come empty, and are taken again. */
const ANSWER_BYTES_MAX = 12_000_000;
const FENCED: PageRow = [false, []];

export class PostReader {
  readonly #sql: ClaimStatements;
  readonly #inbox: InboxPoll;
  readonly #takes: GroupCommit<Take, PostPage>;
  /** Each item is the name of a shard, and each outcome says whether it has posts. */
  readonly #checks: GroupCommit<string, boolean>;
  /** By `nameOf`. */
  readonly #listeners = new Map<string, PostListener>();
  /** Aborts when the last claim has ended. */
  #polling: AbortController | null = null;
  #hasTable = false;
  #hasTriedToMigrate = false;

  constructor(sql: ClaimStatements) {
    this.#sql = sql;
    this.#inbox = new InboxPoll(`${sql.schema}.actor_inbox`, "ordinal", () => sql.poll.stayActive());
    this.#takes = new GroupCommit({ lanes: 2, shareOf: () => 1 / TAKES_MAX, write: (group) => this.#take(group) });
    this.#checks = new GroupCommit({ lanes: 2, shareOf: () => 0, write: (names) => this.#check(names) });
  }

  of({ ended, ...claim }: PostClaim): ShardPosts {
    return {
      listen: (listener) => this.#listen(nameOf(claim.kind, claim.shard), listener, ended),
      exist: () => this.#checks.add(nameOf(claim.kind, claim.shard)),
      take: (query) => this.#takes.add({ ...claim, ...query, keysExpireAtMs: toTime(query.keysExpireAtMs) }),
    };
  }

  #listen(name: string, listener: PostListener, ended: Promise<void>): void {
    this.#listeners.set(name, listener);
    if (this.#polling === null) void this.#pollUntil((this.#polling = new AbortController()).signal);
    void ended.then(() => this.#forget(name, listener));
  }

  #forget(name: string, listener: PostListener): void {
    if (this.#listeners.get(name) === listener) this.#listeners.delete(name);
    if (this.#listeners.size > 0) return;
    this.#polling?.abort();
    this.#polling = null;
  }

  async #pollUntil(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      try {
        for (const [kind, shard] of await this.#postedShards()) this.#listeners.get(nameOf(kind, shard))?.found();
      } catch (error) {
        this.#hasTable = false;
        if (!isOutage(error)) for (const listener of this.#listeners.values()) listener.failed(error);
      }
      const earliestMs = this.#hasTable ? 0 : realClock.now() + TABLE_POLL_MS - POLL_MS / 2;
      do await this.#sql.poll.next(signal);
      while (!signal.aborted && realClock.now() < earliestMs);
    }
  }

  async #check(names: readonly string[]): Promise<readonly boolean[]> {
    const posted = new Set((await this.#postedShards()).map(([kind, shard]) => nameOf(kind, shard)));
    return names.map((name) => posted.has(name));
  }

  async #postedShards(): Promise<PostedShards> {
    const sql = this.#sql;
    this.#hasTable ||= await sql.ask<boolean>(`to_json(to_regclass('${sql.schema}.actor_inbox') is not null)`);
    if (!this.#hasTable) return [];
    if (!this.#hasTriedToMigrate) this.#tryToMigrate();
    const question = this.#inbox.ask<PostedShards>(
      (floor) => postedShardsSql(sql.schema, floor),
      (shards) => shards.reduce((first, [, , ordinal]) => Math.min(first, ordinal), Infinity),
    );
    return question.read(await sql.ask<InboxAnswer<PostedShards>>(question.expression)) ?? [];
  }

  /** The functions that an earlier release left in the database work too, so nothing waits for this. */
  #tryToMigrate(): void {
    this.#hasTriedToMigrate = true;
    this.#sql.upgrade(INBOX_LEDGER).catch(() => {});
  }

  async #take(group: readonly Take[]): Promise<readonly PostPage[]> {
    const pages = await this.#number(group);
    const large = group.filter((_, place) => pages[place]?.[1] === null);
    const read = large.length === 0 ? [] : await this.#readNumbered(large);
    return group.map((take, place) => {
      const [hasMore, posts] = pages[place] ?? FENCED;
      return pageOf(hasMore, posts ?? read[large.indexOf(take)] ?? []);
    });
  }

  /** Locks the shards, and numbers a page of each. The page of a fenced claim is null. */
  async #number(group: readonly Take[]): Promise<readonly (PageRow | null)[]> {
    const { mark, number } = this.#inbox.floor;
    const floor = floorSql(`${this.#sql.schema}.actor_inbox`, "ordinal", "$2::text", "$3::bigint");
    const [pages] = (await this.#sql.rows(
      `select json_agg(case when page is null or earlier_bytes + octet_length(page::text) <= ${LOCKED_ANSWER_BYTES} then page
           when earlier_bytes > ${ANSWER_BYTES_MAX} then '[true, []]'::json
           else json_build_array(page -> 0, null) end order by ordinality)::text as json
       from (select *, sum(octet_length(page::text)) over (order by ordinality) - octet_length(page::text) as earlier_bytes from (
         select ordinality,
           ${this.#sql.schema}.actors_take_posts(kind, shard, token, "limit", "bytesMax", "keysExpireAtMs") as page
         from rows from (json_to_recordset($1) as (kind text, shard integer, token bigint, "limit" integer,
           "bytesMax" bigint, "keysExpireAtMs" bigint)) with ordinality q
         where set_config('${TAKES_CREATIONS}', 'on', true) = 'on'
           and set_config('${TAKES_CREATE_OPTION}', 'on', true) = 'on'
           and set_config('${POSTS_FLOOR}', ${floor}::text, true) is not null) taken) sized`,
      [toJsonList(group), mark, number],
    )) as [readonly (PageRow | null)[]];
    return pages;
  }

  /** Reads the posts that have a number and are not stored yet, without a lock. A fenced claim gets none. */
  async #readNumbered(group: readonly Take[]): Promise<readonly PostRows[]> {
    const s = this.#sql.schema;
    const ofShard = "kind = q.kind and shard = q.shard";
    const [pages] = (await this.#sql.rows(
      `select json_agg(to_json(array(
           select json_build_array(sequence, id, encode(data, 'base64')) from ${s}.actor_inbox
           where ${ofShard} and exists (select from ${s}.actor_shards where ${ofShard} and token = q.token)
             and sequence > coalesce((select value from ${s}.actor_counters where ${ofShard} and name = 'from:posts'), 0)
           order by sequence)) order by ordinality)::text as json
       from rows from (json_to_recordset($1) as (kind text, shard integer, token bigint)) with ordinality q`,
      [toJsonList(group)],
    )) as [readonly PostRows[]];
    return pages;
  }
}

/** Reads one row for each shard, however many posts wait. The index rules out those below the floor without the table. */
function postedShardsSql(s: string, floor: string): string {
  const first = (condition: string): string =>
    `select kind, shard, ordinal from ${s}.actor_inbox where ${condition} and ordinal >= ${floor}
     order by kind, shard, ordinal limit 1`;
  return `(with recursive seen as (
      (${first("true")}) union all
      select later.* from seen, lateral (${first("(kind, shard) > (seen.kind, seen.shard)")}) later)
    select json_agg(json_build_array(kind, shard, ordinal)) from seen)`;
}

function nameOf(kind: string, shard: number): string {
  return `${kind}/${shard}`;
}

function pageOf(hasMore: boolean, posts: PostRows): PostPage {
  return {
    hasMore,
    messages: posts.map(([sequence, id, data]) => ({ sequence, id: fromText(id), data: fromBase64(data) })),
  };
}
