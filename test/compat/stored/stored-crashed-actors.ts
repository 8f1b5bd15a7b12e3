/** What a crashed host leaves: an interrupted invocation, messages that wait for a retry, and stopped and finished children. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import { basename, join } from "node:path";
import { assign, createMachine, fromPromise, sendTo, spawnChild, stopChild } from "xstate";
import type { ActorsOf, ActorState, ActorView } from "../../../src/actors.js";
import { fromRow } from "../../../src/actors/shard/steps/record.js";
import { PATIENCE_MS } from "../../support/patience.js";
import type { Release } from "../entry-points.js";
import { assertMatches, until, WAIT } from "../expectations.js";

interface Behaviour {
  /** The invocation of the state `working`. */
  readonly work: () => Promise<void>;
  /** Whether the message `book` fails its step. */
  readonly failsBookings: boolean;
}

function kindOf({ actorKind, sendToActor }: Release, { work, failsBookings }: Behaviour) {
  const actors = {
    kid: createMachine({ context: { n: 1 } }),
    quick: createMachine({ type: "final" }),
    work: fromPromise(work),
  };
  const book = assign(({ context }) => {
    if (failsBookings) throw new Error("not yet");
    return { booked: context["booked"] + 1 };
  });
  const look = assign(({ context }) => ({ status: context["kid"].getSnapshot().status }));
  const config = {
    context: { note: undefined, kid: null, booked: 0, status: "" },
    entry: [assign({ kid: ({ spawn }) => spawn("kid", { id: "kid" }) }), spawnChild("quick", { id: "quick" })],
    initial: "idle",
    states: { idle: { on: { work: "working" } }, working: { invoke: { src: "work", onDone: "worked" } }, worked: {} },
    on: {
      stop: { actions: stopChild("kid") },
      tell: { actions: sendToActor("job", "receiver", { type: "book" }) },
      book: { actions: book },
      look: { actions: [look, sendTo("quick", { type: "late" }, { delay: 1 })] },
    },
  };
  const retry = { maxAttempts: 1_000_000, initialDelayMs: 20, maxDelayMs: 20 };
  return actorKind("job", createMachine(config as never, { actors }), { retry });
}

async function withJobs(
  api: Release,
  dir: string,
  behaviour: Behaviour,
  job: (jobs: ActorsOf, state: ActorState) => Promise<void>,
): Promise<void> {
  await using log = api.raftLog({ dir });
  await using state = api.logActors(log, { shards: 1 });
  await using node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
  await node.start();
  await api.actors(node).host([kindOf(api, behaviour)], { state });
  await job(api.actors(node).of("job"), state);
}

async function parkedMessages(state: ActorState): Promise<number> {
  const rows = await (await state.open("job")).scan({ limit: 10 });
  return rows.flatMap((row) => fromRow(row).parked).length;
}

/** The second host marks the invocation that it resumes. A copy of its folder keeps that mark, as a crash does. */
async function write(api: Release, folder: string): Promise<void> {
  let starts = 0;
  const work = (): Promise<void> => new Promise(() => void starts++);
  const failing = { work, failsBookings: true };
  const dir = join(folder, "stopped");
  await withJobs(api, dir, failing, async (jobs, state) => {
    for (const id of ["sender", "receiver"]) await jobs.create(id);
    for (const type of ["stop", "tell", "tell", "work"]) await jobs.send("sender", { type });
    await until(async () => starts === 1 && (await parkedMessages(state)) === 2);
  });
  await withJobs(api, dir, failing, async () => {
    await until(async () => starts === 2);
    cpSync(dir, join(folder, "crashed"), { recursive: true, filter: (file) => !basename(file).startsWith("lock-") });
  });
}

async function finish(jobs: ActorsOf): Promise<void> {
  await jobs.until("sender", "worked", WAIT);
  await jobs.until("receiver", (view: ActorView) => view.context["booked"] === 2, WAIT);
  const { context } = await jobs.send("sender", { type: "look" });
  assertMatches(context, { kid: { id: "kid" }, status: "stopped" });
  assert.deepEqual(await jobs.deadLetters(), []);
}

async function check(api: Release, folder: string): Promise<void> {
  const working = { work: () => Promise.resolve(), failsBookings: false };
  for (const name of ["stopped", "crashed"]) await withJobs(api, join(folder, name), working, finish);
}

export const crashedActorsInFolder = { write, check };
