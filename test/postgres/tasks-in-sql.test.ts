/** `create_task` and the view `tasks`, on a real PostgreSQL. The schema's name is a keyword of SQL. */
import { Client } from "pg";
import { afterAll, beforeAll, expect, test } from "vitest";
import { type AppOptions, connectApp, operation, startApp, task } from "../../src/app.js";
import { postgresBacklog } from "../../src/tasks/backlog/postgres-backlog.js";
import { type TaskOptions, toWish } from "../../src/tasks/task-options.js";
import { encodePayload } from "../../src/tree/protocol/payloads/payload.js";
import { sectionOf } from "../support/manual.js";
import { PATIENCE_MS } from "../support/patience.js";
import { startPgBouncer } from "../support/servers/pgbouncer.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { queryOnce } from "../support/servers/postgres-replica.js";

const PATIENT = { timeout: PATIENCE_MS };

let server: Postgres;
let client: Client;

beforeAll(async () => {
  server = await startPostgres(await findPostgres());
  client = new Client(server.connectionString);
  await client.connect();
  await client.query("alter default privileges revoke execute on functions from public");
  await migrate("user");
});
afterAll(async () => {
  await client.end();
  await server[Symbol.asyncDispose]();
});

async function migrate(schema: string): Promise<void> {
  await using backlog = postgresBacklog({ connectionString: server.connectionString, schema });
  await backlog.migrate();
}

async function rows(text: string, ...values: unknown[]): Promise<Record<string, unknown>[]> {
  return (await client.query(text, values)).rows as Record<string, unknown>[];
}

function start(schema: string, options: Partial<AppOptions> = {}, warnings: object[] = []) {
  const logger = { debug() {}, info() {}, warn: (fields: object) => void warnings.push(fields), error() {} };
  const storage = server.connectionString;
  return startApp({ name: "shop", storage, schema, failoverMs: 30_000, shutdownTimeoutMs: 500, logger, ...options });
}

function json(value: unknown): string {
  return JSON.stringify(value);
}

test("the page's examples work with its grants alone, behind a pooler, while no replica runs", async () => {
  await migrate("order");
  const page =
    sectionOf("guides/transactions.md", "Create a task from SQL") + sectionOf("reference/tasks.md", "Tasks in SQL");
  const blocks = Array.from(page.matchAll(/```sql\n(.*?)```/gs), ([, sql = ""]) =>
    sql.replaceAll("fractal_tree", '"order"'),
  );
  const [trigger, webGrants, count, reportsGrants, join] = blocks;
  await client.query(`create table users (id integer, email text); create role web; create role reports;
    grant insert on users to web; grant select on users to reports; ${trigger} ${webGrants} ${reportsGrants}`);
  await using pooler = await startPgBouncer(server);
  const pooled = new Client(pooler.connectionString);
  await pooled.connect();
  const as = async (role: string, sql = ""): Promise<unknown> => {
    const results: unknown = await pooled.query(`set local role ${role}; set local search_path = public; ${sql}`);
    return (results as { rows: unknown }[]).at(-1)?.rows;
  };
  await as("web", "insert into users values (1, 'ann@example.org')");
  await expect(as("web", "insert into users values (2, 'never@example.org'); select 1 / 0")).rejects.toThrow("zero");
  expect(await as("reports", count)).toEqual([{ count: "1" }]);
  expect(await as("reports", join)).toEqual([{ email: "ann@example.org", state: "waiting", error: null }]);
  expect(await as("reports", 'table "order".tasks')).toMatchObject([{ input: { to: "ann@example.org" } }]);
  await expect(as("web", count)).rejects.toThrow("permission denied");
  await expect(as("reports", `select "order".create_task('welcome')`)).rejects.toThrow("permission denied");
  await pooled.end();
});

const LIMIT = { key: "k", max: 1 };
const NUMBERS = [-1, 0, 0.5, 1, 1.5, 9, 10, 101, 3_155_760_000_000, 3_155_760_000_001, 7_258_118_400_000, 2 ** 53];
const TEXTS = ["", "a", "wait", "refuse", "a\nb", "x".repeat(512), "x".repeat(513), "😀".repeat(256), "😀".repeat(257)];
const VALUES = [...NUMBERS, ...TEXTS, null, true, [], ["a"], [1], {}, { a: "b" }];
const PLACES: readonly ((value: unknown) => object)[] = [
  ...`id idempotencyKey meta needs prefers cost priority limit rateLimit limits fairKey delayMs runAt waitMs timeoutMs
    retry runMs attempts backoffMs ifUnrunnable misspelt`
    .split(/\s+/)
    .map((name) => (value: unknown) => ({ [name]: value })),
  ...["maxAttempts", "initialDelayMs", "maxDelayMs", "exponentialBase", "jitter", "nonRetryable", "misspelt"].map(
    (name) => (value: unknown) => ({ retry: { [name]: value } }),
  ),
  ...["key", "max", "perMs"].flatMap((name) => [
    (value: unknown) => ({ limit: { ...LIMIT, [name]: value } }),
    (value: unknown) => ({ rateLimit: { max: 1, perMs: 1, [name]: value } }),
    (value: unknown) => ({ limits: [{ ...LIMIT, [name]: value }] }),
  ]),
  (value) => ({ meta: { a: value, b: value } }),
  (value) => ({ needs: { a: value } }),
  (value) => ({ needs: { a: [value] } }),
  (value) => ({ needs: { a: { not: value } } }),
  (value) => ({ needs: { a: { min: value, max: 9 } } }),
];
const COMBINATIONS = [
  { retry: { initialDelayMs: 2, maxDelayMs: 1 } },
  { runAt: 1, delayMs: 1 },
  { limit: { max: 1 } },
  { rateLimit: { max: 1 } },
  { limits: [LIMIT], limit: LIMIT },
  { limits: [LIMIT, { ...LIMIT, perMs: 1 }] },
  { limits: [{ key: "mail", max: 1, perMs: 1 }], rateLimit: { max: 1, perMs: 1 } },
  { needs: { "": true } },
  ...[8, 9].map((length) => ({ limits: Array.from({ length }, (_, key) => ({ key: `k${key}`, max: 1 })) })),
  ...[256, 257].map((length) => ({ needs: Array.from({ length }, (_, label) => `l${label}`) })),
  ...[32, 33].map((length) => ({ meta: Object.fromEntries(Array.from({ length }, (_, name) => [name, "v"])) })),
];

test("create_task accepts the same options as the API", async () => {
  const all = [...PLACES.flatMap((place) => VALUES.map((value) => place(value))), ...COMBINATIONS];
  await client.query(`create function accepts(options jsonb) returns boolean language plpgsql as $$
    begin perform "user".create_task('mail', null, options); return true;
    exception when invalid_parameter_value then return false; end $$`);
  const answers = await rows("select accepts(value) from jsonb_array_elements($1)", json(all));
  const isAccepted = (options: object): boolean => {
    try {
      return toWish({ ...options, type: "mail" }).type === "mail";
    } catch {
      return false;
    }
  };
  expect(all.filter((options, place) => answers[place]?.accepts !== isAccepted(options))).toEqual([]);
});

test.each([
  ["null", "type must be a string"],
  [`'a', null, '[]'`, "options must be an object"],
  [`'a', null, '{"prority": 1}'`, "prority must be one of the options cost, "],
  [`'a', null, '{"debounce": {"key": "k", "delayMs": 1}}'`, "debounce must be left out"],
  [`'a', null, '{"runAt": "2027-13-01"}'`, "runAt must be a timestamp"],
  [`'a', to_jsonb(repeat('x', 70000))`, "input must be at most 65536 bytes (valueBytesMax)"],
  [`'a', '{"user": [9007199254740993]}'`, "cast a large id to text"],
  [`'a', '1e400'`, "cast a large id to text"],
  [`'a', '[{"__proto__": 1}]'`, "without the property __proto__"],
  [`'a', (repeat('[', 128) || repeat(']', 128))::jsonb`, "at most 127 levels"],
])("create_task(%s) raises an error", async (values, message) => {
  const error = { code: "22023", message: expect.stringContaining(message) as string };
  await expect(rows(`select "user".create_task(${values})`)).rejects.toMatchObject(error);
});

test("the view's decoder reads every kind of value, and gives null for damaged bytes", async () => {
  const edges = [7, 8, 15, 16, 31, 32, 53].flatMap((bits) => [
    2 ** bits - 1,
    2 ** bits,
    -(2 ** bits),
    -(2 ** bits) - 1,
  ]);
  const sized = [0, 1, 15, 16, 31, 32, 255, 256, 65_536];
  const plain = [
    [null, true, false, 0, -1, -32, -33, ...edges, 0.1, -1.5e-7, 1e300, Number.MIN_VALUE, Number.MAX_VALUE],
    sized.map((length) => "x".repeat(length)),
    sized.slice(0, -1).map((length) => Array.from({ length }, (_, item) => item)),
    sized.slice(0, -1).map((length) => Object.fromEntries(Array.from({ length }, (_, key) => [`k${key}`, [{}]]))),
    { 'q"\\\n\t\u0001': "zoë 😀 \\u0000", "": [[], [[]], { a: { b: {} } }] },
  ];
  const dates = [0, 1_000, 1_798_543_365_201, -1, 2 ** 34 * 1_000].map((ms) => new Date(ms));
  const decode = async (bytes: Uint8Array, item: number | null = null): Promise<unknown> =>
    (await rows(`select "user".task_json($1, $2) as value`, bytes, item))[0]?.value;
  const bytes = encodePayload(plain, "value");
  expect(await decode(bytes)).toEqual(plain);
  for (const [item, value] of [...plain, null].entries()) expect(await decode(bytes, item)).toEqual(value);
  const others = [dates, new Date(8.64e15), new Uint8Array(100).fill(255), "a\0\u0010\u0001", 5n];
  const shown = [dates.map((date) => date.toISOString()), 8.64e15, Buffer.alloc(100, 255).toString("base64")];
  expect(await decode(encodePayload(others, "value"))).toEqual([...shown, "a\uFFFD\u0010\u0001", 5]);
  const buffers = encodePayload([Buffer.from("hi"), { file: Buffer.alloc(0) }, 1], "value");
  expect([await decode(buffers), await decode(buffers, 2)]).toEqual([["aGk=", { file: "" }, 1], 1]);
  const large = encodePayload([2n ** 64n - 1n, -(2n ** 63n)], "value");
  expect(await rows(`select "user".task_json($1)::text`, large)).toEqual([
    { task_json: "[18446744073709551615, -9223372036854775808]" },
  ]);
  for (const damaged of ["", "c1", "92c0", "a3ff", "a1ff", "8101c0", "dbffffffff", "c70100", "ddffffffff"])
    expect(await decode(Buffer.from(damaged, "hex"))).toBeNull();
});

test("the view shows each id and key of the inbox once, and survives a damaged row", async () => {
  await migrate("twice");
  const hour = new Date(Date.now() + 3_600_000);
  const first = { id: "a", idempotencyKey: "k", priority: 3, fairKey: "acme" };
  for (const options of [first, { id: "a" }, { id: "b", idempotencyKey: "k" }, { id: "c", runAt: hour }])
    await rows("select twice.create_task('mail', '[1]', $1)", json(options));
  await rows("insert into twice.task_inbox (format, id, task) values (1, 'd', 'x'), (2, 'e', '{')");
  expect(await rows("select * from twice.tasks order by id")).toMatchObject([
    { id: "a", type: "mail", state: "waiting", attempts: 0, priority: 3, fair_key: "acme", input: [1], ended_at: null },
    { id: "c", state: "delayed", due_at: hour },
    { id: "d", type: null },
    { id: "e", type: null },
  ]);
});

test("a task from SQL has its type's declared options, and is dead with a warning if these forbid it", async () => {
  await migrate("declared");
  const flaky = task("flaky", operation<unknown, number>(), { retry: { maxAttempts: 5, initialDelayMs: 0 } });
  const merged = task("merged", operation<unknown, void>(), { debounce: { key: "k", delayMs: 1 } });
  await rows(`select declared.create_task('flaky', null, '{"id": "a"}'), 
    declared.create_task('flaky', null, '{"id": "c", "retry": {"maxAttempts": 2}}')`);
  const b = String((await rows("select declared.create_task('merged', '7') as id"))[0]?.["id"]);
  await rows("insert into declared.task_inbox (format, id, task) values (2, 'd', '{')");
  const frozen = '{"type": "flaky", "input": {"to": "zoë"}, "options": {"priority": 3}}';
  await rows("insert into declared.task_inbox (format, id, task) values (2, 'e', $1)", Buffer.from(frozen));
  const run = ({ attempt }: { attempt: number }) => (attempt < 5 ? Promise.reject(new Error("busy")) : attempt);
  const warnings: object[] = [];
  await using app = await start(
    "declared",
    { tasks: { ...flaky.handler(run), ...merged.handler(() => {}) } },
    warnings,
  );
  expect(await app.tasks.result("a")).toBe(5);
  await expect(app.tasks.result(b)).rejects.toThrow("debounce");
  await expect(app.tasks.result("c")).rejects.toThrow("attempt 2 failed");
  await expect(app.tasks.redrive(b)).rejects.toThrow("create a new task");
  for (const id of [b, "d"])
    expect(warnings).toContainEqual(expect.objectContaining({ event: "task.notAdmitted", task: id }));
  await expect
    .poll(() => rows("select * from declared.tasks order by type = 'merged', id"), PATIENT)
    .toMatchObject([
      { id: "a", state: "completed", attempts: 4, result: 5, error: null, ended_at: expect.any(Date) as Date },
      { id: "c", state: "dead", attempts: 2, result: null, error: "busy" },
      { id: "d", state: "dead" },
      { id: "e", state: "completed", priority: 3, input: { to: "zoë" } },
      { id: b, type: "merged", state: "dead", input: 7, error: expect.stringContaining("debounce") as string },
    ]);
});

test("a migration replaces the stored functions of 0.12.0, which accept the option attempts", async () => {
  await migrate("former");
  const [{ definition } = {}] = await rows(
    "select pg_get_functiondef('former.task_check(text, jsonb, text)'::regprocedure) as definition",
  );
  await rows(String(definition).replace('"retry":"retry"', '$&,"attempts":"count","backoffMs":"delay"'));
  const create = () => rows("select former.create_task('mail', null, $1) as id", json({ attempts: 2 }));
  const [{ id } = {}] = await create();
  await migrate("former");
  await expect(create()).rejects.toThrow("attempts must be one of the options");
  await using app = await start("former", { tasks: { mail: ({ attemptsMax }) => attemptsMax } });
  expect(await app.tasks.result(String(id))).toBe(2);
});

test("an option from SQL replaces the default that it conflicts with, also in a declaration that comes later", async () => {
  const limits = [{ key: "all", max: 5 }];
  const remind = task("remind", operation<unknown, void>(), { delayMs: 86_400_000, timeoutMs: 60_000, limits });
  const limit = { key: "own", max: 1 };
  const create = (id: string, runAt: number) =>
    rows("select replaced.create_task('remind', null, $1)", json({ id, runAt, timeoutMs: 30_000, limit }));
  await using app = await start("replaced");
  await create("early", 0);
  await create("moved", Date.UTC(2150, 0));
  expect(await app.tasks.reschedule("moved", { delayMs: 0 })).toBe(true);
  expect((await app.tasks.explain("early")).state).not.toBe("delayed");
  await app.tasks.work(remind.handler(() => {}));
  await create("late", 0);
  for (const id of ["early", "moved", "late"]) {
    await app.tasks.result(id);
    expect((await app.tasks.explain(id)).limits).toEqual([limit, ...limits]);
  }
});

test("the view agrees with the API on tasks in memory and in the backlog", async () => {
  const tasks = { fail: () => Promise.reject(new Error("busy")), hang: () => new Promise(() => {}) };
  await using app = await start("agreed", { tasks, parts: { backlog: { windowSize: 1 } } });
  const kinds: TaskOptions[] = [
    { type: "fail", retry: { initialDelayMs: 3_600_000 } },
    { type: "hang", limit: LIMIT },
    { type: "idle", fairKey: "acme", priority: 2 },
    { type: "idle", delayMs: 3_600_000 },
  ];
  const ids: string[] = [];
  for (const kind of [...kinds, ...kinds, ...kinds, ...kinds])
    ids.push((await app.tasks.create({ ...kind, id: `t${ids.length + 10}`, input: { at: ids.length } })).id);
  await expect.poll(async () => (await app.tasks.stats()).tasks, PATIENT).toMatchObject({ delayed: 8, running: 1 });
  const expected = [];
  for (const [at, id] of ids.entries()) {
    const { type, state, attempts, priority, fairKey = null, createdMs, dueMs, failures } = await app.tasks.explain(id);
    const times = { created_at: new Date(createdMs), ...(dueMs !== null && { due_at: new Date(dueMs) }) };
    const error = failures.at(-1)?.message ?? null;
    expected.push({ id, type, state, attempts, priority, fair_key: fairKey, input: { at }, error, ...times });
  }
  await expect.poll(() => rows("select * from agreed.tasks order by id"), PATIENT).toMatchObject(expected);
  // Release 0.2.0 leaves these columns empty.
  await rows("update agreed.task_backlog set type = null, due_ms = null");
  expect(await rows("select * from agreed.tasks order by id")).toMatchObject(expected);
});

test("a delayed task in memory shows as waiting once it is due, without a root", async () => {
  await migrate("due");
  await rows("insert into due.task_records values ('a', null, 'mail', 'delayed', 1, 0, null, 1, 2, null, null, '')");
  expect(await rows("select id, state from due.tasks")).toEqual([{ id: "a", state: "waiting" }]);
});

test("a root that stops leaves the view up to date", async () => {
  const app = await start("stopped", { tasks: { mail: () => 1 } });
  const { result } = await app.tasks.create({ type: "mail", id: "done" });
  await result;
  await app.tasks.create({ type: "print", id: "last" });
  await app.stop();
  expect(await rows("select id, state from stopped.tasks order by id")).toEqual([
    { id: "done", state: "completed" },
    { id: "last", state: "waiting" },
  ]);
});

test("an id or key is taken if it was at the call, however late a root reads the task", async () => {
  const ran: unknown[] = [];
  const options = {
    tasks: { mail: ({ input }: { input: unknown }) => void ran.push(input) },
    parts: { services: { tasks: { endedMs: 3_000 } } },
  };
  const first = await start("late", { tasks: options.tasks });
  const created = await Promise.all(
    ["a", "b", "c"].map((id) => first.tasks.create({ type: "mail", id, idempotencyKey: id })),
  );
  await Promise.all(created.map(({ result }) => result));
  await first.stop();
  // With this retention from its start, a slow root would have purged the records.
  await rows("update late.task_queue_status set ended_ms = 3000");
  const create = (input: string, names: object) =>
    rows("select late.create_task('mail', $1, $2)", json(input), json(names));
  await create("repeated", { id: "a" });
  await create("repeated", { idempotencyKey: "b" });
  await create("repeated", { id: "c" });
  await rows("update late.task_inbox set created_at = (select min(ended_at) from late.tasks)");
  await expect.poll(() => rows("select from late.tasks where ended_at > now() - interval '3 s'"), PATIENT).toEqual([]);
  await create("new", { id: "c" });
  expect(await rows("select id, state from late.tasks order by id")).toEqual([
    { id: "a", state: "completed" },
    { id: "b", state: "completed" },
    { id: "c", state: "waiting" },
  ]);
  ran.length = 0;
  await using second = await start("late", options);
  await expect.poll(() => ran, PATIENT).toContain("new");
  await expect.poll(async () => (await second.tasks.stats()).tasks, PATIENT).toMatchObject({ waiting: 0, running: 0 });
  expect(ran).toEqual(["new"]);
});

test("an input above the root's limit is rejected at the call, and a client's transaction stays usable", async () => {
  await using app = await start("sized", { parts: { services: { tasks: { valueBytesMax: 100_000 } } } });
  await using connected = await connectApp({ name: "shop", storage: server.connectionString, schema: "sized" });
  await expect.poll(() => rows("select sized.task_bytes_max() as max"), PATIENT).toEqual([{ max: 100_000 }]);
  const large = { type: "mail", input: "x".repeat(100_001) };
  const allowed = { type: "mail", input: "x".repeat(99_000) };
  const tooLarge = { reason: "TOO_LARGE", message: expect.stringContaining("100000 bytes") as string };
  await expect(connected.tasks.create(large)).rejects.toMatchObject(tooLarge);
  await expect(rows("select sized.create_task('mail', $1)", json(large.input))).rejects.toThrow("at most 100000 bytes");
  await client.query("begin");
  await expect(app.tasks.create({ ...large, transaction: client })).rejects.toMatchObject(tooLarge);
  await app.tasks.create({ ...allowed, transaction: client });
  await rows("select sized.create_task('mail', $1)", json(allowed.input));
  await client.query("commit");
  await connected.tasks.create(allowed);
  expect((await app.tasks.stats()).tasks).toMatchObject({ waiting: 3, dead: 0 });
});

test("a role that may execute no function still creates tasks with connectApp", async () => {
  await (await start("strict")).stop();
  await client.query(`create role clerk login; revoke execute on all functions in schema strict from public;
    grant usage on schema strict to clerk; grant select on strict.application to clerk;
    grant insert on strict.task_inbox to clerk`);
  const storage = server.connectionString.replace("test@", "clerk@");
  await using connected = await connectApp({ name: "shop", storage, schema: "strict" });
  await connected.tasks.create({ type: "mail", id: "a", input: new Date(0) });
  await client.query("begin; set local role clerk");
  await connected.tasks.create({ type: "mail", id: "b", delayMs: 3_600_000, transaction: client });
  await client.query("commit");
  expect(await rows("select id, type, state, input from strict.tasks order by id")).toEqual([
    { id: "a", type: "mail", state: "waiting", input: "1970-01-01T00:00:00.000Z" },
    { id: "b", type: "mail", state: "delayed", input: null },
  ]);
});

test("a count by state, a lookup and a join read few of the ended tasks", async () => {
  await migrate("kept");
  await client.query(`
    insert into kept.task_records select convert_to('t' || n, 'UTF8'), null, 'mail', 'completed', n, 0, null, n, n, n, n, ''
    from generate_series(1, 20000) n;
    create table kept.mine as select 't' || n as task from generate_series(1, 20) n; analyze kept.task_records, kept.mine`);
  for (const query of [
    "select count(*) from kept.tasks where type = 'mail' and state in ('waiting', 'limited', 'running')",
    "select * from kept.tasks where id = 't7'",
    "select state from kept.mine join kept.tasks on id = task",
  ])
    expect(json(await queryOnce(server, `explain ${query}`))).not.toMatch(/Seq Scan on task_records/);
});
