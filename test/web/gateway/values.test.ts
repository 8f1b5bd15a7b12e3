/** A value crosses the gateway whole, or an error names its field. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { z } from "zod";
import type { App } from "../../../src/app.js";
import { actorGateway, expose } from "../../../src/gateway.js";
import { eventually } from "../../support/eventually.js";
import { chat, chatGateway, connect, logged, startChats } from "./stage.js";

let app: App;
beforeAll(async () => void (app = await startChats()));
afterAll(() => app.stop());

/** Returns a function that opens a new chat as a user, who sees what `show` returns. */
async function serve(id: string, show: (context: { notes: unknown[] }, user: string) => unknown) {
  await app.actors.of(chat).create(id, { id });
  const exposed = expose(chat, {
    allow: () => true,
    events: { note: z.object({ value: z.map(z.string(), z.set(z.number())) }) },
    event: ({ event }) =>
      ({ type: "note", value: Array.from(event.value, ([key, set]) => [key, ...set]), by: "" }) as const,
    context: ({ context }, user) => show(context, String(user)),
  });
  const gateway = actorGateway(app, { authenticate: ({ headers }) => headers.get("authorization"), kinds: [exposed] });
  onTestFinished(gateway.close);
  return (user: string) => connect(gateway as never, user).ref("chat", id);
}

class Point {
  x = 1;
}

class Price {
  currency = "EUR";
  readonly #cents = 5;
  get cents(): number {
    return this.#cents;
  }
}

it("shows maps, sets, numbers that are not finite and gaps in lists", async () => {
  const context = { byDay: new Map([[new Date(1), new Set([{ $map: 1n }])]]), list: [NaN, -Infinity, undefined, null] };
  expect((await (await serve("whole", () => context))("ann").ready).context).toStrictEqual(context);
});

it("shows an instance by its toJSON, or by its own fields", async () => {
  const open = await serve("instances", () => [new URL("https://example.com/"), new Point()]);
  expect((await open("ann").ready).context).toEqual(["https://example.com/", { x: 1 }]);
});

it("passes the maps and sets of an event to its schema", async () => {
  const ref = (await serve("event", ({ notes }) => ({ notes })))("ann");
  const { context } = await ref.request({ type: "note", value: new Map([["a", new Set([1, 2])]]) });
  expect(context.notes).toEqual([[["a", 1, 2]]]);
});

const LOST = {
  regExp: /a/,
  error: new Error("a"),
  floats: Float32Array.of(1),
  buffer: new ArrayBuffer(1),
  blob: new Blob([]),
  symbol: Symbol("a"),
  function: () => {},
  promise: Promise.resolve(),
};

it.each(Object.entries({ ...LOST, getter: new Price() }))(
  "fails a view with a %s, and logs its field",
  async (name, value) => {
    const open = await serve(name, () => ({ rows: [{ [name]: value }] }));
    await expect(open("ann").ready).rejects.toMatchObject({ code: "INTERNAL" });
    expect(logged.at(-1)).toMatchObject({
      event: "gateway.failed",
      err: { message: expect.stringContaining(`context.rows.0.${name} is`) },
    });
  },
);

it.each(Object.entries(LOST))("rejects an event with a %s, and names its field", async (_, value) => {
  const ref = connect(chatGateway(app), "ann").ref("chat", "ann/lost");
  await expect(ref.request({ type: "note", value: [value] })).rejects.toMatchObject({
    code: "ACTOR_INVALID_EVENT",
    message: expect.stringContaining("event.value.0 is"),
  });
});

it.each([new Map([[1, 2]]), NaN])("stores nothing else for %s in an event", async (value) => {
  const ref = connect(chatGateway(app), "ann").ref("chat", "ann/unstorable", { create: true });
  await expect(ref.request({ type: "note", value })).rejects.toMatchObject({ outcome: "notStarted" });
  expect((await ref.ready).context.notes).toEqual([]);
});

it("keeps what a context function changes for one user from the others", async () => {
  const open = await serve("shared", (context, user) => {
    context.notes.push(user);
    return Object.assign(context, { [user]: "private" });
  });
  const [ann, bob] = [open("ann"), open("bob")];
  for (const ref of [ann, bob]) ref.subscribe(() => {});
  await Promise.all([ann.ready, bob.ready]);
  await app.actors.of(chat).send("shared", { type: "note", value: 1, by: "" });
  await eventually(() => expect([ann, bob].map((ref) => ref.getSnapshot().revision)).toEqual([2, 2]));
  expect([ann, bob].map((ref) => ref.getSnapshot().context.notes)).toEqual([
    [1, "ann"],
    [1, "bob"],
  ]);
  expect(ann.getSnapshot().context).not.toHaveProperty("bob");
  expect(bob.getSnapshot().context).not.toHaveProperty("ann");
});
