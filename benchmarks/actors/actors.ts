/** Durable actors beside code written by hand and beside Restate; with large contexts, many sleeping actors or a backlog; and during a rolling deploy. */
import { scratchFolder } from "../../test/log/raft/folders.js";
import { startNatsServer } from "../../test/support/servers/nats-server.js";
import { findPostgres, startPostgres } from "../../test/support/servers/postgres.js";
import type { Bench, BenchOptions, Measure, Reading, Subject } from "../harness/bench.js";
import { forkProgram, type Program, together } from "../harness/child-process.js";
import { installPeers } from "../peers/moleculer.js";
import { prepareRestate } from "../peers/restate.js";
import type { Backlog } from "./backlog.js";
import type { Role } from "./kit.js";
import { type Load, rateOf, type Sent } from "./load.js";
import { type InputOf, type RoleName, ROLES } from "./roles.js";
import { fillWithActors } from "./sleeping.js";
import type { Audit, CallerQuestion } from "./tree.js";

const [MANY, FEW] = ["many sleeping", "few sleeping"];
const [LONG, SHORT] = ["long backlog", "short backlog"];
const [INVOKING, DBOS] = ["invoking a task", "DBOS"];

const PARTS = {
  local: inOneProcess,
  nats: overNats,
  sleeping: withSleepingActors,
  backlog: withBacklog,
  large: withLargeContexts,
  tasks: withTasks,
};

export const actors: Bench = {
  name: "actors",
  question: "What does a durable event cost, and does that hold with many sleeping actors and during a deploy?",
  runs: 3,
  warmUps: 1,
  long: { runs: 7, warmUps: 2 },
  smokeOperations: 4,
  baseline: "bare UPDATE",
  parts: Object.keys(PARTS),
  comparedWith: { "with history": "PostgreSQL", "over NATS": "Restate", [MANY]: FEW, [LONG]: SHORT, [INVOKING]: DBOS },
  goals: { "PostgreSQL, 1 in flight, rate": { is: ">=", limit: 0.6, against: "bare UPDATE" } },
  notes: [
    "Every event has an idempotency key and goes to an order with a pending timer. Each sender has four orders of its own. PostgreSQL has its default settings, fsync included. CPU per event is that of the Node process alone. Allocation is that process's on the V8 heap, the sender's included and buffers left out.",
    'The variants "PostgreSQL" and "folder" call a host in the same process. "with history" is "PostgreSQL" for a kind with that option. "by hand" locks the row, restores an XState actor, sends the event and saves it, in one transaction. "bare UPDATE" only writes a snapshot. Both use a pool of 10, and have neither keys nor durable timers. Each of these five runs for a third of the time before it is measured.',
    '"over NATS" has a client, a root and a host in three processes, with PostgreSQL. Restate runs the same machine through @restatedev/xstate on Node 22, as one server with four partitions, and is called over HTTP. It also keeps a journal of each call, and gets a quarter of the others\' events to warm up.',
    "The sleeping rows compare 50,000 actors with 5,000, or 1,000,000 with 100,000 in a long run. Each event wakes another actor. Memory is the heap after a collection, plus buffers.",
    "An order with a 50 kB context holds 500 items of four fields each. Its events change the same two numbers as those of a small order.",
    "The long backlog is 100,000 messages of 200 characters to one actor, which 1,000 actors send at once. The short one has a tenth of the senders. Each is measured in a new process on PostgreSQL. Peak memory is the highest resident set size, sampled every 10 ms.",
    '"invoking a task" is one application on PostgreSQL alone. An event makes an actor invoke an empty task, and counts when the step that applies the result is committed. DBOS starts a workflow with one empty step on a queue, and awaits its result. It polls the queue every 10 ms and each result every 100 ms, instead of every second.',
    "The rolling deploy starts a new host and stops an old one, four times, while 64 events are in flight.",
  ],
  stage,
};

const SIZES = {
  smoke: { warmUp: 1, durationMs: 0, shards: 2, sleeping: 10, wakes: 2, hosts: 1, senders: 1, messagesEach: 2 },
  short: {
    warmUp: 8_000,
    durationMs: 500,
    shards: 64,
    sleeping: 5_000,
    wakes: 200,
    hosts: 4,
    senders: 100,
    messagesEach: 100,
  },
  long: {
    warmUp: 30_000,
    durationMs: 3_000,
    shards: 64,
    sleeping: 100_000,
    wakes: 1_000,
    hosts: 4,
    senders: 100,
    messagesEach: 100,
  },
};

interface Setting extends BenchOptions, Readonly<(typeof SIZES)["short"]> {
  readonly connectionString: string;
  readonly measure: Measure;
}

interface Player extends AsyncDisposable {
  ask<Answer>(question: object): Promise<Answer>;
}

async function stage(options: BenchOptions, measure: Measure): Promise<void> {
  await using postgres = await startPostgres(await findPostgres());
  const setting = { ...options, ...SIZES[options.length], connectionString: postgres.connectionString, measure };
  for (const [name, part] of Object.entries(PARTS)) if ((options.part ?? name) === name) await part(setting);
}

/** Runs a role in a process of its own. A smoke run saves time by doing so only for the root. */
async function play<Name extends RoleName>({ length }: Setting, name: Name, input: InputOf<Name>): Promise<Player> {
  if (length === "smoke" && name !== "root") {
    const role: Role = await ROLES[name](input as never);
    const ask = async <Answer>(question: object): Promise<Answer> => (await role.answer(question as never)) as Answer;
    return { ask, [Symbol.asyncDispose]: () => role[Symbol.asyncDispose]() };
  }
  const program = forkProgram(new URL("actors-process.ts", import.meta.url), { name, input });
  await program.message();
  return {
    ask: <Answer>(question: object) => program.ask(question) as Promise<Answer>,
    [Symbol.asyncDispose]: () => program.ask({ stop: true }).then(() => program.kill()),
  };
}

function loadOf({ durationMs, operations }: Setting, inFlight: number): Load {
  return { inFlight, durationMs, operations };
}

/** Compilation to fast code takes a number of events, not a time. */
function warmUpOf({ warmUp, operations }: Setting, inFlight: number): Load {
  return { inFlight, durationMs: 0, operations: operations ?? warmUp };
}

async function inOneProcess(setting: Setting): Promise<void> {
  const { connectionString, shards, operations } = setting;
  const inFlight = Math.min(256, operations ?? 256);
  const variants = ["PostgreSQL", "with history", "folder", "by hand", "bare UPDATE"] as const;
  const players = await Promise.all(
    variants.map((variant) => play(setting, "local", { variant, connectionString, shards, inFlight })),
  );
  await using _ = together(...players);
  await Promise.all(players.map((player) => player.ask(warmUpOf(setting, 256))));
  // A group commit runs the code of a statement only once for many events, so that code needs a warm-up of its own.
  const singly = { ...warmUpOf(setting, 1), operations: operations ?? setting.warmUp / 8 };
  await Promise.all(players.map((player) => player.ask(singly)));
  const subjectsAt = (load: Load): Subject[] =>
    players.map((player, place) => ({ variant: variants[place] ?? "", measure: () => player.ask<Reading[]>(load) }));
  await setting.measure([...subjectsAt(loadOf(setting, 256)), ...subjectsAt(loadOf(setting, 1))]);
}

async function withLargeContexts(setting: Setting): Promise<void> {
  const { connectionString, shards, operations } = setting;
  const input = { connectionString, shards, inFlight: Math.min(64, operations ?? 64), isLarge: true };
  const variants = ["PostgreSQL", "by hand", "bare UPDATE"] as const;
  const players = await Promise.all(variants.map((variant) => play(setting, "local", { ...input, variant })));
  await using _ = together(...players);
  const warmUp = { ...warmUpOf(setting, input.inFlight), operations: operations ?? setting.warmUp / 16 };
  await Promise.all(players.map((player) => player.ask(warmUp)));
  const load = { ...loadOf(setting, 64), durationMs: 2 * setting.durationMs };
  await setting.measure(
    players.map((player, place) => ({ variant: variants[place] ?? "", measure: () => player.ask<Reading[]>(load) })),
  );
}

async function withTasks(setting: Setting): Promise<void> {
  const { connectionString, operations, peers } = setting;
  if (peers) await installPeers();
  const input = { connectionString, inFlight: Math.min(256, operations ?? 256) };
  const players = [await play(setting, "handoffs", input), ...(peers ? [await play(setting, "dbosQueue", input)] : [])];
  await using _ = together(...players);
  const warmUp = { ...warmUpOf(setting, input.inFlight), operations: operations ?? setting.warmUp / 4 };
  for (const player of players) await player.ask(warmUp);
  const load = { ...loadOf(setting, 256), durationMs: 4 * setting.durationMs };
  await setting.measure(
    players.map((player, place) => ({
      variant: place === 0 ? INVOKING : DBOS,
      measure: () => player.ask<Reading[]>(load),
    })),
  );
}

async function withBacklog(setting: Setting): Promise<void> {
  const { connectionString, shards, messagesEach } = setting;
  let runs = 0;
  const subject = (variant: string, senders: number): Subject => ({
    variant,
    measure: async () => {
      await using host = await play(setting, "backlog", { connectionString, shards, schema: `backlog_${++runs}` });
      return await host.ask<Reading[]>({ senders, messagesEach } satisfies Backlog);
    },
  });
  await setting.measure([subject(SHORT, setting.senders), subject(LONG, 10 * setting.senders)], { isSlow: true });
}

async function overNats(setting: Setting): Promise<void> {
  const { connectionString, shards, operations } = setting;
  await using server = await startNatsServer();
  const servers = server.url;
  await using root = await play(setting, "root", { servers });
  const hosts: Player[] = [];
  await using _ = { [Symbol.asyncDispose]: () => together(...hosts)[Symbol.asyncDispose]() };
  let started = 0;
  const addHost = async (): Promise<void> =>
    void hosts.push(await play(setting, "host", { servers, connectionString, shards, id: `host-${++started}` }));
  await addHost();
  await using caller = await play(setting, "caller", { servers, inFlight: Math.min(64, operations ?? 64) });
  await besideRestate(setting, { root, caller, host: hosts[0] as Player });
  const deploy = (): Promise<Reading[]> => rollingDeploy(setting, { caller, hosts, addHost });
  await setting.measure([{ variant: "rolling deploy", measure: deploy }], { isSlow: true });
}

async function besideRestate(
  setting: Setting,
  { root, host, caller }: Record<"root" | "host" | "caller", Player>,
): Promise<void> {
  const load = { ...loadOf(setting, 64), durationMs: 2 * setting.durationMs };
  const cpuOf = async (player: Player): Promise<number> => (await player.ask<{ cpuMicros: number }>({})).cpuMicros;
  const ours = async (): Promise<Reading[]> => {
    const [rootBefore, hostBefore] = [await cpuOf(root), await cpuOf(host)];
    const sent = await caller.ask<Sent>({ type: "measure", load } satisfies CallerQuestion);
    const [rootCpu, hostCpu] = [(await cpuOf(root)) - rootBefore, (await cpuOf(host)) - hostBefore];
    return [
      rateOf(load, sent),
      { case: "the host's CPU per event", unit: "µs", value: hostCpu / sent.events },
      { case: "the client's CPU per event", unit: "µs", value: sent.cpuMicros / sent.events },
      { case: "the root's CPU against the host's", unit: "%", value: (100 * rootCpu) / hostCpu },
    ];
  };
  using folder = scratchFolder();
  await using restate = setting.peers ? await startRestate(folder.path) : null;
  const theirs = (program: Program): Subject => ({
    variant: "Restate",
    measure: () => program.ask(load) as Promise<Reading[]>,
  });
  const warmUp = warmUpOf(setting, 64);
  await caller.ask({ type: "measure", load: warmUp } satisfies CallerQuestion);
  await restate?.ask({ ...warmUp, operations: setting.operations ?? setting.warmUp / 4 });
  await setting.measure([{ variant: "over NATS", measure: ours }, ...(restate === null ? [] : [theirs(restate)])]);
}

async function startRestate(folder: string): Promise<Program | null> {
  const prepared = await prepareRestate();
  if ("skipped" in prepared) {
    console.error(`actors: Restate is skipped, because ${prepared.skipped}`);
    return null;
  }
  const program = forkProgram(
    new URL("restate-process.ts", import.meta.url),
    { folder, inFlight: 64 },
    prepared.args,
    "unshare",
  );
  await program.message();
  return program;
}

async function rollingDeploy(
  { hosts: count }: Setting,
  { caller, hosts, addHost }: { caller: Player; hosts: Player[]; addHost: () => Promise<void> },
): Promise<Reading[]> {
  const ask = <Answer>(question: CallerQuestion): Promise<Answer> => caller.ask<Answer>(question);
  await Promise.all(Array.from({ length: count - hosts.length }, addHost));
  await ask({ type: "begin" });
  await ask({ type: "settle", hosts: count });
  for (let replaced = 0; replaced < count; replaced++) {
    await addHost();
    await hosts.shift()?.[Symbol.asyncDispose]();
    await ask({ type: "settle", hosts: count });
  }
  const { events, lost, doubled, failed, longestMs } = await ask<Audit>({ type: "audit" });
  return [
    { case: "events sent", unit: "events", value: events },
    { case: "events lost", unit: "events", value: lost },
    { case: "events doubled", unit: "events", value: doubled },
    { case: "calls failed", unit: "calls", value: failed },
    { case: "longest call", unit: "ms", value: longestMs },
  ];
}

async function withSleepingActors(setting: Setting): Promise<void> {
  const { connectionString, shards, sleeping, wakes } = setting;
  const few = { connectionString, shards, schema: "few", actors: sleeping };
  const many = { connectionString, shards, schema: "many", actors: 10 * sleeping };
  await Promise.all([fillWithActors(few), fillWithActors(many)]);
  await using small = await play(setting, "sleeping", few);
  await using large = await play(setting, "sleeping", many);
  await setting.measure([
    { variant: FEW, measure: () => small.ask({ events: wakes }) },
    { variant: MANY, measure: () => large.ask({ events: wakes }) },
  ]);
}
