/** One member of Raft, which does what the benchmark asks. */
import { setImmediate as nextTurn, setTimeout as sleep } from "node:timers/promises";
import { elect, type OpenLog, RequestRefusedError, type Term } from "fractal-tree";
import { connectNats } from "fractal-tree/nats";
import { raftLog, type RaftLogOptions } from "fractal-tree/raft";
import { PATIENCE_MS } from "../../test/support/patience.js";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { heapBytes } from "../harness/heap.js";
import { driveLoads, VALUE } from "./loads.js";

export interface MemberInput {
  readonly options: RaftLogOptions;
  /** Null for a member that is alone. */
  readonly nats: { readonly servers: string; readonly tree: string } | null;
}

export type Acts = typeof acts;

const { options, nats } = programInput() as MemberInput;
const transport = nats === null ? {} : { transport: await connectNats(nats) };
const startedMs = performance.now();
const log = raftLog({ ...options, ...transport });
const election = elect("bench", { log, snapshotEvery: nats === null ? 1_000_000 : 1_000 });
let term: Promise<Term>;
let keys = 0;

const put = (held: Term): Promise<null> =>
  held.decide(() => ({ changes: [{ table: "t", key: `k${keys++ % 1_000}`, value: VALUE }], result: null }));

/** The engine by itself: each record is an entry of its own. One process at a time appends. */
let records: Promise<OpenLog> | undefined;
const returning = new Map<number, () => void>();

function openRecords(): Promise<OpenLog> {
  return new Promise((resolve, failed) => {
    const record = (bytes: Uint8Array, sequence: number): void => {
      const id = Buffer.from(bytes).readDoubleLE();
      returning.get(id)?.();
      if (returning.delete(id) && sequence % 1_000 === 0) open.truncate(sequence - 1_000);
    };
    const open = log.open("records", { record, caughtUp: () => resolve(open), reset: () => {}, failed });
  });
}

function append(open: OpenLog): Promise<void> {
  const [id, bytes] = [Math.random(), Buffer.from(VALUE)];
  bytes.writeDoubleLE(id);
  open.append(bytes);
  return new Promise((resolve) => returning.set(id, resolve));
}

/** After a stall the others count this member as down, and reject the transfer until they have heard from it again. */
async function leadAll(): Promise<void> {
  for (const untilMs = performance.now() + PATIENCE_MS; ; await sleep(50)) {
    try {
      return await log.transfer(options.member ?? "", { timeoutMs: PATIENCE_MS });
    } catch (error) {
      const isDown = error instanceof RequestRefusedError && error.reason === "NOT_RUNNING";
      if (!isDown || performance.now() > untilMs) throw error;
    }
  }
}

const acts = {
  ready: () => log.ready(),
  /** Resolves when this founder votes in all logs. */
  join: () => log.add(options.member ?? "main"),
  stand: () => void (term = election.next().then(({ value }) => value as Term)),
  decide: async () => put(await term),
  append: async () => append(await (records ??= openRecords())),
  leadAll,
  decisions: (operations: number | null) => term.then((held) => driveLoads(() => put(held), operations)),
  reads: (operations: number | null) =>
    term.then((held) => driveLoads(() => held.decide((tables) => ({ result: tables.get("t", "k0") })), operations)),
  entries: (operations: number | null) =>
    (records ??= openRecords()).then((open) => driveLoads(() => append(open), operations)),
  /** Stands for so many logs, and waits until each has a holder. */
  standFor: async (count: number) => {
    const elections = Array.from({ length: count }, (_, place) => elect(`idle-${place}`, { log }));
    for (const each of elections) void each.next();
    while (elections.some(({ leader }) => leader === null)) await new Promise((resolve) => setTimeout(resolve, 100));
  },
  cpuMs: () => (process.cpuUsage().user + process.cpuUsage().system) / 1_000,
  memoryBytes: () => heapBytes() + process.memoryUsage().arrayBuffers,
  /** One entry for each decision. */
  fill: async (count: number) => {
    const [held, puts] = [await term, [] as Promise<null>[]];
    for (let made = 0; made < count; made++) {
      puts.push(put(held));
      await (made % 50 === 0 ? puts[made] : nextTurn());
    }
    await Promise.all(puts);
    const entries = (await log.status()).logs["bench"]?.commitIndex ?? 0;
    if (entries < count) throw new Error(`${count} decisions have made only ${entries} entries`);
  },
  sinceStartMs: () => performance.now() - startedMs,
};

answerParent(async (question) => {
  const { act, argument } = question as { readonly act: keyof Acts; readonly argument: never };
  return { answer: await acts[act](argument) };
});
reportToParent({});
