/** A release that renames a context field without `migrate` does not start, and every other release does. */
import { describe, expect, it } from "vitest";
import { type AnyEventObject, assign, createMachine, enqueueActions } from "xstate";
import { type ActorKind, type ActorKindOptions, actorKind, type ActorState, logActors } from "../../../src/actors.js";
import { startApp } from "../../../src/app.js";
import { memoryLog } from "../../../src/log/memory-log.js";

type Args = { readonly input: { readonly n: number } };

function account(config: object, options: ActorKindOptions = {}): ActorKind {
  return actorKind("account", createMachine(config as never), options) as ActorKind;
}

/** As release 0.13.0, it records no initial context. */
function withoutRecord(state: ActorState): ActorState {
  const open: ActorState["open"] = async (...args) => {
    const store = await state.open(...args);
    return { ...store, initialContext: { ...store.initialContext, write: async () => {} } };
  };
  return Object.assign(Object.create(null) as ActorState, { open });
}

/** Stores an actor with the first release, and starts the others in turn. Returns the last one's problem, or null. */
async function problemOf([first, ...later]: readonly ActorKind[], isRecorded = true): Promise<string | null> {
  await using state = logActors(memoryLog(), { shards: 1 });
  await using app = await startApp({ name: "bank", storage: "memory", logger: "silent" });
  const host = await app.actors.host([first as ActorKind], { state: isRecorded ? state : withoutRecord(state) });
  await app.actors.of("account").send("ada", { type: "note", patch: { note: "x" } }, { create: { input: { n: 5 } } });
  await host.stop();
  for (const kind of later) {
    const [report] = (await app.actors.check([kind], { state })).kinds;
    try {
      await (await app.actors.host([kind], { state })).stop();
    } catch (error) {
      expect(report).toMatchObject({ ok: false, problems: [{ id: "ada", reason: (error as Error).message }] });
      return (error as Error).message;
    }
  }
  return null;
}

const BALANCE = { version: "1", context: { balance: 0 } };
const CENTS = { version: "2", context: { cents: 0 } };
const toCents: ActorKindOptions = {
  migrate: (snapshot) => ({ ...snapshot, context: { cents: snapshot.context["balance"] } }),
};
const asItIs: ActorKindOptions = { migrate: (snapshot) => snapshot };
const parentOf = (context: object): ActorKind =>
  account({ invoke: { id: "kid", src: createMachine({ id: "kid", context }) } });
const noting = (actions: unknown, context: object): ActorKind => account({ context, on: { note: { actions } } });
const patch = assign(({ event }) => event["patch"] as object);
const copying = assign(({ context }) => ({ ...context, seen: true }));

describe.for([
  ["a recorded context", true],
  ["the data of a release that records none", false],
] as const)("with %s", ([, isRecorded]) => {
  it.for<[string, ...ActorKind[]]>([
    ["with a new version", account(BALANCE), account(CENTS)],
    ["with the same version", account(BALANCE), account({ ...CENTS, version: "1" })],
    ["with a migrate that cannot run", account(BALANCE), account({ ...CENTS, version: "1" }, toCents)],
    ["after its migrate was deleted too early", account(BALANCE), account(CENTS, toCents), account(CENTS)],
    [
      "after its migrate was deleted too early, beside an assign of any field",
      account(BALANCE),
      account(CENTS, toCents),
      account({ ...CENTS, on: { note: { actions: patch } } }),
    ],
    [
      "in a function",
      account({ context: ({ input }: Args) => ({ balance: input.n }) }),
      account({ context: ({ input }: Args) => ({ cents: input.n }) }),
    ],
    ["beside an assign that copies the context", noting(copying, { balance: 0 }), noting(copying, { cents: 0 })],
    ["in a child machine", parentOf({ balance: 0 }), parentOf({ cents: 0 })],
  ])("a rename %s is rejected, and fails the check", async ([, ...releases]) => {
    expect(await problemOf(releases, isRecorded)).toMatch(/has lost (kid\.)?balance and gained (kid\.)?cents/);
  });

  const optional = [
    assign({ note: "x" }),
    assign(() => ({ note: "x" })),
    enqueueActions(({ enqueue }) => enqueue.assign({ note: "x" })),
    patch,
    assign(({ context, event }) => ({ ...context, ...(event["patch"] as object) })),
    enqueueActions(({ enqueue, event }) => enqueue.assign((event as AnyEventObject)["patch"] as object)),
  ];
  it.for<[string, ...ActorKind[]]>([
    ["a new field", account(BALANCE), account({ version: "1", context: { balance: 0, cents: 0 } })],
    ["a dropped field", account(BALANCE), account({ version: "1" })],
    ["a field dropped and one added later", account(BALANCE), account({ version: "1" }), account(CENTS)],
    ["a rename with migrate, and its rollback", account(BALANCE), account(CENTS, toCents), account(BALANCE)],
    ["a new migrate that converts nothing", account(BALANCE), account(CENTS, asItIs)],
    ...optional.map((actions): [string, ...ActorKind[]] => [
      "a new field beside an optional one",
      noting(actions, {}),
      noting(actions, { cents: 0 }),
    ]),
    [
      "a context that begins to spread its input",
      account({ context: ({ input }: Args) => ({ n: input.n }) }),
      account({ context: ({ input }: Args) => ({ ...input, cents: 0 }) }),
    ],
  ])("%s starts", async ([, ...releases]) => {
    expect(await problemOf(releases, isRecorded)).toBeNull();
  });
});

it("rejects a rename beside an unchanged migrate that does not convert it", async () => {
  expect(await problemOf([account(BALANCE, asItIs), account(CENTS, asItIs)])).toContain("lost balance");
});

it("advises nothing that deletes a field which may be in use", async () => {
  const problem = await problemOf([noting(assign({ note: "x" }), {}), account(CENTS)], false);
  expect(problem).toMatch(/if a field was renamed, .* copy its value .*; otherwise keep note in the initial context/);
  const kept = account({ ...CENTS, context: { cents: 0, note: undefined } });
  expect(await problemOf([noting(assign({ note: "x" }), {}), kept], false)).toBeNull();
});

it("rejects a recorded rename beside an assign of any field", async () => {
  expect(await problemOf([noting(patch, { balance: 0 }), noting(patch, { cents: 0 })])).toContain("lost balance");
});

it("warns in the check of what may be a rename or a field that only events name", async () => {
  await using state = logActors(memoryLog(), { shards: 1 });
  await using app = await startApp({ name: "bank", storage: "memory", logger: "silent" });
  const host = await app.actors.host([noting(patch, { balance: 0 })], { state: withoutRecord(state) });
  await app.actors.of("account").create("ada");
  await host.stop();
  const [report] = (await app.actors.check([noting(patch, { cents: 0 })], { state })).kinds;
  const reason: unknown = expect.stringMatching(/have balance and lack cents; if a field was renamed/);
  expect(report).toMatchObject({ ok: true, warnings: [{ id: "ada", reason }] });
});
