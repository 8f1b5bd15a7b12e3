/** In a rolling deploy, a shard moves between this release and the previous one in both directions. */
import { expect, it } from "vitest";
import { assign, createMachine, fromPromise, sendTo, spawnChild, stopChild } from "xstate";
import { memoryActors } from "../../src/actors/state/memory.js";
import { fromRow } from "../../src/actors/shard/steps/record.js";
import type { StoredActor } from "../../src/actors/state/state.js";
import { PATIENCE_MS } from "../support/patience.js";
import type { Release } from "./entry-points.js";
import { WAIT } from "./expectations.js";
import { loadRelease, PREVIOUS } from "./releases.js";

/** Until the last host, the invocation never ends and a message fails its step. */
function kindOf({ actorKind, sendToActor }: Release, isLast: boolean, started: () => void) {
  const actors = {
    kid: createMachine({ context: { n: 1 } }),
    quick: createMachine({ type: "final" }),
    work: fromPromise(() => new Promise<void>((resolve) => (isLast ? resolve() : started()))),
  };
  const book = assign(({ context }) => {
    if (!isLast) throw new Error("not yet");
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

it.for([
  ["current", PREVIOUS],
  [PREVIOUS, "current"],
  ["b4eaf577", "current"],
  ["e6e273f1", "current"],
  ["cc7d8752", "current"],
  ["e67a37e7", "current"],
  ["60b15800", "current"],
  ["d39edd44", "current"],
  ["ca6f2a5a", "current"],
  ["14d962d3", "current"],
  ["ffb50437", "current"],
  ["9c5d8c58", "current"],
  ["13405a03", "current"],
] as const)("actors that %s wrote go on in %s", async ([writer, reader]) => {
  const state = memoryActors();
  const row = async (id: string) => {
    const rows = await (await state.open("job")).scan({ limit: 10 });
    return fromRow(rows.find((each) => each.id === id) as StoredActor);
  };
  async function host(release: string, isLast: boolean) {
    const api = await loadRelease(release);
    const node = api.createNode({ path: "shop", transport: api.memoryTransport(), commandTimeoutMs: PATIENCE_MS });
    let started = (): void => {};
    const isWorking = new Promise<void>((resolve) => (started = resolve));
    const kind = kindOf(api, isLast, started);
    await node.start();
    await api.actors(node).host([kind], { state });
    return { node, jobs: api.actors(node).of(kind), isWorking, [Symbol.asyncDispose]: () => node.stop() };
  }

  await using first = await host(writer, false);
  for (const id of ["sender", "receiver"]) await first.jobs.create(id);
  for (const type of ["stop", "tell", "tell", "work"]) await first.jobs.send("sender", { type });
  await expect.poll(async () => (await row("receiver")).parked).toHaveLength(2);
  await first.node.stop();

  // The next claim fences this host, which so cannot take its crash mark back.
  await using second = await host(writer, false);
  await second.isWorking;
  const marks = (await row("sender")).retries.flatMap(({ interruptions }) => interruptions?.hosts ?? []);
  expect(marks).toHaveLength(writer === "13405a03" ? 0 : 1);
  const fence = await (await state.open("job")).claim(0);
  await second.node.stop();
  await fence.release();
  expect((await row("sender")).retries).toHaveLength(marks.length);

  await using last = await host(reader, true);
  await last.jobs.until("sender", "worked", WAIT);
  await last.jobs.until("receiver", ({ context }) => context["booked"] === 2, WAIT);
  const { context } = await last.jobs.send("sender", { type: "look" });
  expect(context).toMatchObject({ kid: { id: "kid" }, status: "stopped" });
  expect(await last.jobs.deadLetters()).toEqual([]);
});
