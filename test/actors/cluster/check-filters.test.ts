/** `check` reports the actors that filters would miss after a deploy. */
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { actorKind, type ActorKindOptions, logActors } from "../../../src/actors.js";
import { startApp } from "../../../src/app.js";
import { memoryLog } from "../../../src/log/memory-log.js";

type Options = ActorKindOptions & { readonly isFinal?: boolean };
type Kind = ReturnType<typeof kindOf>;

function kindOf(version: string, state: string, tags: string[], { isFinal = false, ...options }: Options = {}) {
  const states = { [state]: { tags, ...(isFinal && { type: "final" as const }) } };
  return actorKind("plan", createMachine({ version, initial: state, states }), options);
}

/** Stores one actor with `before`, and checks `next` against it. */
async function check(before: Kind, next: Kind) {
  await using state = logActors(memoryLog(), { shards: 1 });
  await using app = await startApp({ name: "billing", storage: "memory" });
  await app.actors.host([before], { state });
  await app.actors.of(before).create("p-1");
  return (await app.actors.check([next], { state })).kinds[0];
}

function warningsOf(advice: string | null): object[] {
  return advice === null ? [] : [{ id: "p-1", count: 1, reason: expect.stringContaining(advice) as string }];
}

const migrate: ActorKindOptions["migrate"] = (snapshot) => ({ ...snapshot, value: "pastDue" });
const index = () => ({ region: "north" });

const failing = (): never => JSON.parse("{") as never;

it.each([
  ["a state", kindOf("2", "pastDue", ["late"], { migrate })],
  ["a tag", kindOf("1", "overdue", [])],
  ["the index", kindOf("1", "overdue", ["late"], { index })],
])("has nothing to say of a sleeping actor after a change of %s", async (_, next) => {
  expect(await check(kindOf("1", "overdue", ["late"]), next)).toMatchObject({ ok: true, warnings: [] });
});

it.each([
  ["a tag", kindOf("2", "ended", [], { index, isFinal: true }), null],
  ["the index", kindOf("2", "ended", ["over"], { isFinal: true }), null],
  ["a state, with migrate", kindOf("2", "pastDue", ["over"], { migrate, isFinal: true }), null],
  ["a state, without migrate", kindOf("2", "closed", ["over"], { index, isFinal: true }), "convert it in migrate"],
  ["the index to one that fails", kindOf("2", "ended", [], { index: failing, isFinal: true }), "convert it in migrate"],
])("says whether filters miss a finished actor after a change of %s", async (_, next, advice) => {
  const report = await check(kindOf("1", "ended", ["over"], { index, isFinal: true }), next);
  expect(report).toMatchObject({ ok: true, warnings: warningsOf(advice) });
});
