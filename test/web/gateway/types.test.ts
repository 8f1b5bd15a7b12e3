/** The types that reach a browser from its gateway. `npm run typecheck` checks them. */
import { useSelector } from "@xstate/react";
import { expectTypeOf, it } from "vitest";
import { z } from "zod";
import type { ActorKind } from "../../../src/actors.js";
import type { App } from "../../../src/app.js";
import { connectActors } from "../../../src/browser.js";
import { type ActorAccess, actorGateway, expose } from "../../../src/gateway.js";
import { chat, type ChatGateway, type User } from "./stage.js";

async function useClient(): Promise<void> {
  const client = connectActors<ChatGateway>("/actors");
  // @ts-expect-error -- the kind is not exposed
  client.ref("vault", "1");
  const ref = client.ref("chat", "1");
  ref.send({ type: "note", value: 1 });
  // @ts-expect-error -- the event is not listed
  ref.send({ type: "refund" });
  // @ts-expect-error -- the server adds this field
  ref.send({ type: "note", value: 1, by: "root" });
  expectTypeOf((await ref.ready).context).toEqualTypeOf<{ notes: unknown[]; by: string; reader: string }>();
  expectTypeOf(useSelector(ref, ({ context }) => context.by)).toEqualTypeOf<string | undefined>();
  expectTypeOf(useSelector(ref, (snapshot) => snapshot.status === "active" && snapshot.context.by)).toEqualTypeOf<
    string | false
  >();
  expectTypeOf(
    useSelector(ref, (snapshot) => snapshot.hasTag("busy") && snapshot.matches({ answering: "typing" })),
  ).toBeBoolean();
  expectTypeOf(useSelector(client, ({ status }) => status)).toEqualTypeOf<typeof client.status>();
  // @ts-expect-error -- the machine has no such state
  ref.getSnapshot().matches("asleep");
  // @ts-expect-error -- the machine has no such tag
  ref.getSnapshot().hasTag("bored");
  ref.on("rang", ({ times }) => expectTypeOf(times).toBeNumber());
  ref.on("token", ({ text }) => expectTypeOf(text).toBeString());
  // @ts-expect-error -- the emitted event is not listed
  ref.on("audit", () => {});
  connectActors("/actors").ref("any", "1").send({ type: "any", field: 1 });
}

function useGateway(app: App): void {
  const exposed = expose(chat, {
    allow: ({ user }: { user: User }) => user.id !== "",
    events: { note: z.object({ value: z.string().transform(Number) }) },
    event: ({ event, user }) => {
      expectTypeOf(event.value).toBeNumber();
      return { ...event, by: user.id };
    },
    context: (_, user) => expectTypeOf(user).toEqualTypeOf<User>(),
  });
  const gateway = actorGateway(app, {
    authenticate: async (request) => (request.url ? { id: "ann", age: 3 } : null),
    kinds: [exposed],
  });
  connectActors<typeof gateway>("/actors").ref("chat", "1").send({ type: "note", value: "1" });
  // @ts-expect-error -- this user lacks what allow needs
  actorGateway(app, { authenticate: () => ({ name: "ann" }), kinds: [exposed] });
  // @ts-expect-error -- so does this one
  actorGateway(app, { authenticate: async ({ url }) => (url ? { name: "ann" } : null), kinds: [exposed] });
  const inline = actorGateway(app, {
    authenticate: ({ url }) => (url ? { id: url } : null),
    kinds: [expose(chat, { allow: ({ user, id }: ActorAccess<User>) => id === user.id, input: ({ user }) => user })],
  });
  const closed = connectActors<typeof inline>("/actors").ref("chat", "1");
  // @ts-expect-error -- no event is listed
  closed.send({ type: "ask" });
  // @ts-expect-error -- no emitted event is listed
  closed.on("token", () => {});
  // @ts-expect-error -- the machine has no such event
  expose(chat, { allow: () => true, events: { ask: true, fly: true } });
  // @ts-expect-error -- the machine's event has required fields
  expose(chat, { allow: () => true, events: { ask: true, note: true } });
  // @ts-expect-error -- the schema lacks a field, and no `event` adds it
  expose(chat, { allow: () => true, events: { note: z.object({ value: z.string() }) } });
  // @ts-expect-error -- the schema gives a field another type
  expose(chat, { allow: () => true, events: { note: z.object({ value: z.string(), by: z.number() }) } });
  // @ts-expect-error -- `event` does not add the field
  expose(chat, { allow: () => true, events: { note: true }, event: ({ event }) => event });
  expose(chat, { allow: () => true, events: { note: true }, event: ({ event }) => ({ ...event, value: 1, by: "" }) });
  expose(chat, {
    allow: () => true,
    events: { ask: true, end: z.object({}), note: z.object({ value: z.string(), by: z.string().default("") }) },
  });
  // @ts-expect-error -- the machine needs another input
  expose(chat, { allow: () => true, input: () => ({ id: 1 }) });
}

it("keeps kinds assignable whatever their names, and keeps the types of what is exposed", () => {
  expectTypeOf(chat).toExtend<ActorKind<typeof chat.machine, "another">>();
  expectTypeOf(chat).toExtend<ActorKind>();
  expectTypeOf([useClient, useGateway]).toBeArray();
});
