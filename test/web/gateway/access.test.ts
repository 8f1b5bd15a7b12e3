/** What a browser may do and see, and the answers to bad requests. */
import { AsyncLocalStorage } from "node:async_hooks";
import { setTimeout } from "node:timers/promises";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { z } from "zod";
import type { App } from "../../../src/app.js";
import { type ActorAccess, actorGateway, expose } from "../../../src/gateway.js";
import { eventually } from "../../support/eventually.js";
import { ignoreStalls } from "../../support/stall-free-clock.js";
import { chat, chatGateway, connect, framesOf, logged, outcomeOf, post, startChats } from "./stage.js";

ignoreStalls();

let app: App;
beforeAll(async () => void (app = await startChats()));
afterAll(() => app.stop());

let keys = 0;
const sending = (id: string, event: object = { type: "note", value: 1 }): object => {
  return { kind: "chat", id, create: true, view: true, key: `k${++keys}`, event };
};
const watching = (...ids: string[]): object => ({ actors: ids.map((id) => ({ kind: "chat", id })) });
const notesOf = async (id: string): Promise<unknown> => (await app.actors.of(chat).get(id))?.context.notes;

describe("permissions", () => {
  it("exposes only the state of a kind that lists nothing", async () => {
    await app.actors.of(chat).create("ann/bare", { id: "ann/bare" });
    await app.actors.of(chat).send("ann/bare", { type: "close" });
    using gateway = actorGateway(app, { authenticate: () => "ann", kinds: [expose(chat, { allow: () => true })] });
    const answer = await post(gateway as never, "watch", { ...watching("ann/bare"), once: true });
    const text = await answer.text();
    expect(text).toContain('"status":"done","value":"closed","tags":[],"context":{},"revision":2');
    expect(text).not.toContain("HIDDEN");
    expect(await outcomeOf(post(gateway as never, "send", sending("ann/bare")))).toBe("403 EVENT_NOT_ALLOWED");
  });

  it("answers alike for a denied actor that exists, one that does not, and a kind that is not exposed", async () => {
    const gateway = chatGateway(app);
    await app.actors.of(chat).create("bob/1", { id: "bob/1" });
    const targets = [{ id: "bob/1" }, { id: "bob/2" }, { id: "ann/1", kind: "constructor" }];
    const answers = targets.map(async (target) => {
      const actors = [{ kind: "chat", create: true, ...target }];
      const sent = await post(gateway, "send", { ...sending(""), ...target });
      return [sent.status, await sent.text(), await (await post(gateway, "watch", { actors, once: true })).text()];
    });
    const [first, ...others] = await Promise.all(answers);
    expect(first).toEqual([403, expect.stringContaining("FORBIDDEN"), expect.stringContaining("FORBIDDEN")]);
    expect(others).toEqual([first, first]);
    expect(await notesOf("bob/2")).toBeUndefined();
  });

  it("lets no page send a question or a reply", async () => {
    const events = { note: z.looseObject({ value: z.unknown(), by: z.string().default("") }) };
    const kinds = [expose(chat, { allow: () => true, input: ({ id }) => ({ id }), events })];
    using gateway = actorGateway(app, { authenticate: () => "ann", kinds });
    const send = (event: object) => outcomeOf(post(gateway as never, "send", sending("ann/asks", event)));
    const to = "ask:1::chat/ann/asks";
    expect(await send({ type: "note", value: 1, replyTo: to })).toBe("422 ACTOR_INVALID_EVENT");
    expect(await send({ type: "xstate.reply", to, answer: 1 })).toBe("403 EVENT_NOT_ALLOWED");
    expect(await send({ type: "note", value: 2, replyTo: "ann@example.com" })).toBe("200");
    expect(await notesOf("ann/asks")).toEqual([2]);
  });

  it("adds the user to an event, and scopes its key to the user", async () => {
    const gateway = chatGateway(app);
    const body = sending("all/keys", { type: "note", value: "x", by: "root" });
    await post(gateway, "send", body);
    await post(gateway, "send", body);
    const answer = await post(gateway, "send", body, { authorization: "bob" });
    expect(await answer.json()).toMatchObject({ view: { context: { notes: ["x", "x"], by: "bob", reader: "bob" } } });
  });

  it("shows no view to a user who may send but not watch", async () => {
    const gateway = chatGateway(app, { allow: ({ operation }) => operation !== "watch" });
    expect(await (await post(gateway, "send", sending("drop-box"))).json()).toEqual({});
    expect(await notesOf("drop-box")).toEqual([1]);
  });

  it("takes only true for a permission", async () => {
    const gateway = chatGateway(app, { allow: () => "denied" as never });
    expect(await outcomeOf(post(gateway, "send", sending("ann/truthy")))).toBe("403 FORBIDDEN");
  });

  it("stops showing an actor when the permission ends, and shows it again when it returns", async () => {
    let isAllowed = true;
    const client = connect(chatGateway(app, { recheckMs: 10, allow: ({ id }) => isAllowed || id === "kept" }), "ann");
    const [lost, kept] = [client.ref("chat", "lost", { create: true }), client.ref("chat", "kept", { create: true })];
    await Promise.all([lost.ready, kept.ready]);
    isAllowed = false;
    await eventually(() =>
      expect(lost.getSnapshot()).toMatchObject({ status: "failed", error: { code: "FORBIDDEN" } }),
    );
    for (const id of ["lost", "kept"]) await app.actors.of(chat).send(id, { type: "note", value: 1, by: "" });
    await eventually(() => expect(kept.getSnapshot().context.notes).toEqual([1]));
    expect(lost.getSnapshot().context).toEqual({});
    isAllowed = true;
    await eventually(() => expect(lost.getSnapshot().context.notes).toEqual([1]));
  });

  it("calls the server's functions in the asynchronous context of their own request", async () => {
    const session = new AsyncLocalStorage<string>();
    const calls = new Set<string>();
    const record = (name: string, user: string | null): boolean => {
      calls.add(`${name} for ${user} as ${session.getStore()}`);
      return true;
    };
    using gateway = actorGateway(app, {
      authenticate: ({ headers }) =>
        record("authenticate", headers.get("authorization")) && headers.get("authorization"),
      recheckMs: 10,
      kinds: [
        expose(chat, {
          allow: ({ user }: ActorAccess<string>) => record("allow", user),
          context: (_, user) => record("context", user),
        }),
      ],
    });
    await app.actors.of(chat).create("all/session", { id: "all/session" });
    for (const user of ["ann", "bob"]) {
      await session.run(user, () => post(gateway as never, "watch", watching("all/session"), { authorization: user }));
    }
    calls.clear();
    await app.actors.of(chat).send("all/session", { type: "ring" });
    await eventually(() => expect(calls.size).toBeGreaterThanOrEqual(6));
    expect([...calls].filter((call) => !/for (\w+) as \1$/.test(call))).toEqual([]);
  });

  it("answers a poll although allow is slow", async () => {
    await app.actors.of(chat).create("ann/polled", { id: "ann/polled" });
    const gateway = chatGateway(app, { recheckMs: 50, allow: () => setTimeout(1_200, true) });
    expect(await (await post(gateway, "watch", { ...watching("ann/polled"), once: true })).text()).toContain('"view"');
  });

  it.each([
    ["no user", () => null],
    ["another user", () => ({ id: "bob" })],
    ["no answer", () => new Promise<null>(() => {})],
  ])("ends a stream when its credentials give %s", async (_, later) => {
    const authenticate = vi.fn().mockReturnValueOnce({ id: "ann" }).mockImplementation(later);
    const answer = await post(
      chatGateway(app, { authenticate, recheckMs: 10, timeoutMs: 300 }),
      "watch",
      watching("all/x"),
    );
    await answer.text();
    expect(authenticate).toHaveBeenCalledTimes(2);
  });

  it("logs what the server's own code throws, and sends none of it", async () => {
    const fail = (): never => {
      throw new Error("HIDDEN");
    };
    for (const [options, event, code] of [
      [{ authenticate: fail }, "note", "INTERNAL"],
      [{ allow: fail }, "note", "INTERNAL"],
      [{}, "crash", "ACTOR_STEP_FAILED"],
    ] as const) {
      logged.length = 0;
      const text = await (await post(chatGateway(app, options), "send", sending("ann/throws", { type: event }))).text();
      expect(text).toContain(code);
      expect(text).not.toContain("HIDDEN");
      expect(logged.find((entry) => entry.event === "gateway.failed")?.err?.message).toContain("HIDDEN");
    }
  });

  it("does not apply an event after it has answered that the time is up", async () => {
    let decide: (isAllowed: boolean) => void = () => {};
    const decision = new Promise<boolean>((resolve) => (decide = resolve));
    const gateway = chatGateway(app, { timeoutMs: 300, allow: () => decision });
    await app.actors.of(chat).create("ann/late", { id: "" });
    expect(await outcomeOf(post(gateway, "send", sending("ann/late")))).toBe("503 UNAVAILABLE");
    decide(true);
    await post(chatGateway(app), "send", sending("ann/late", { type: "note", value: 2 }));
    expect(await notesOf("ann/late")).toEqual([2]);
  });
});

describe("origins", () => {
  it.each([
    [{}, "200"],
    [{ origin: "http://localhost" }, "200"],
    [{ origin: "https://shop.example", "sec-fetch-site": "same-origin" }, "200"],
    [{ origin: "https://other.example" }, "403 ORIGIN_NOT_ALLOWED"],
    [{ origin: "http://localhost:8080" }, "403 ORIGIN_NOT_ALLOWED"],
    [{ origin: "https://localhost", "sec-fetch-site": "cross-site" }, "403 ORIGIN_NOT_ALLOWED"],
    [{ origin: "null" }, "403 ORIGIN_NOT_ALLOWED"],
  ])("answers %j with %s, and without CORS headers", async (headers, outcome) => {
    const answer = await post(chatGateway(app), "send", sending("ann/origin"), headers);
    expect(answer.headers.has("access-control-allow-origin")).toBe(false);
    expect(await outcomeOf(answer)).toBe(outcome);
  });

  it("lets a listed origin send a preflight and read errors", async () => {
    const origin = "https://app.example";
    const gateway = chatGateway(app, { origins: [origin] });
    const headers = { origin, "access-control-request-headers": "authorization" };
    const preflight = await gateway.fetch(new Request("http://localhost/actors/send", { method: "OPTIONS", headers }));
    expect(preflight.status).toBe(204);
    expect(preflight.headers.get("access-control-allow-headers")).toBe("authorization");
    for (const answer of [preflight, await post(gateway, "send", sending("bob/1"), { origin })]) {
      expect(answer.headers.get("access-control-allow-origin")).toBe(origin);
    }
  });
});

describe("bad input", () => {
  const note = (value: string): string =>
    JSON.stringify(sending("ann/bad", { type: "note", value: "?" })).replace('"?"', value);

  it.each([
    ["a broken body", "send", "{", "400 BAD_REQUEST"],
    ["bytes that are not UTF-8", "send", Buffer.from(note('"é"'), "latin1"), "400 BAD_REQUEST"],
    ["a missing key", "send", { ...sending("ann/bad"), key: undefined }, "400 BAD_REQUEST"],
    ["an id with NUL", "send", sending("ann/\0"), "400 BAD_REQUEST"],
    ["__proto__", "send", note('{"__proto__":{"isAdmin":true}}'), "400 BAD_REQUEST"],
    ["constructor.prototype", "send", note('{"constructor":{"prototype":{}}}'), "400 BAD_REQUEST"],
    ["deep nesting", "send", note("[".repeat(900) + "]".repeat(900)), "400 BAD_REQUEST"],
    ["a malformed tag", "send", note('{"$bigint":"x"}'), "400 BAD_REQUEST"],
    ["an invalid date", "send", note('{"$date":null}'), "422 ACTOR_INVALID_EVENT"],
    ["an unlisted event", "send", sending("ann/bad", { type: "refund" }), "403 EVENT_NOT_ALLOWED"],
    ["an inherited name", "send", sending("ann/bad", { type: "toString" }), "403 EVENT_NOT_ALLOWED"],
    ["a missing actor", "send", { ...sending("ann/none"), create: false }, "404 ACTOR_NOT_FOUND"],
    ["a large event", "send", note(`"${"é".repeat(600)}"`), "413 EVENT_TOO_LARGE"],
    ["a large body", "send", " ".repeat(4_001), "413 BODY_TOO_LARGE"],
    ["too many actors", "watch", watching("a", "b", "c"), "413 TOO_MANY_ACTORS"],
    ["no actors", "watch", watching(), "400 BAD_REQUEST"],
    ["another route", "delete", {}, "404 ROUTE_NOT_FOUND"],
  ])("answers %s", async (_, route, body, outcome) => {
    const gateway = chatGateway(app, { eventBytesMax: 1_000, bodyBytesMax: 4_000, actorsMax: 2 });
    expect(await outcomeOf(post(gateway, route, body))).toBe(outcome);
  });

  it("answers another method, another content type, a missing user and a body that never ends", async () => {
    const gateway = chatGateway(app, { timeoutMs: 200 });
    const url = "http://localhost/actors/send";
    expect(await outcomeOf(gateway.fetch(new Request(url)))).toBe("405 METHOD_NOT_ALLOWED");
    expect(await outcomeOf(gateway.fetch(new Request(url, { method: "POST" })))).toBe("401 UNAUTHENTICATED");
    expect(await outcomeOf(post(gateway, "send", {}, { "content-type": "text/plain" }))).toBe(
      "415 UNSUPPORTED_MEDIA_TYPE",
    );
    const headers = { authorization: "ann", "content-type": "application/json" };
    const init = { method: "POST", headers, body: new ReadableStream(), duplex: "half" };
    const endless = new Request(url, init);
    expect(await outcomeOf(gateway.fetch(endless))).toBe("408 REQUEST_TIMEOUT");
  });

  it.each([
    ["eventsPerSecondMax", "send", () => sending("all/rate")],
    ["watchesPerSecondMax", "watch", () => ({ ...watching("all/rate"), once: true })],
  ])("applies %s to one user only", async (option, route, body) => {
    const gateway = chatGateway(app, { [option]: 2 });
    const answers = await Promise.all(Array.from({ length: 10 }, () => post(gateway, route, body())));
    const outcomes = await Promise.all(answers.map(outcomeOf));
    // All reach the limit in one turn of the event loop, in which this file's clock advances too little for a refill.
    expect(outcomes.toSorted()).toEqual(["200", "200", ...Array.from({ length: 8 }, () => "429 RATE_LIMITED")]);
    expect(answers.find(({ ok }) => !ok)?.headers.get("retry-after")).toBe("1");
    expect(await outcomeOf(post(gateway, route, body(), { authorization: "bob" }))).toBe("200");
  });

  it("limits the open streams of each user", async () => {
    const gateway = chatGateway(app, { connectionsMax: 1 });
    const open = await post(gateway, "watch", watching("all/1"));
    expect(await outcomeOf(post(gateway, "watch", watching("all/1")))).toBe("429 TOO_MANY_CONNECTIONS");
    expect(await outcomeOf(post(gateway, "watch", watching("all/1"), { authorization: "bob" }))).toBe("200");
    expect(logged.at(-1)).toMatchObject({ event: "gateway.limited", code: "TOO_MANY_CONNECTIONS" });
    await open.body?.cancel();
    expect(await outcomeOf(post(gateway, "watch", watching("all/1")))).toBe("200");
  });

  it("rejects only the malformed actor of a stream", async () => {
    const actors = [
      { kind: "chat", id: 7 },
      { kind: "chat", id: "ann/good", create: true },
    ];
    const frames = [];
    for await (const frame of framesOf(await post(chatGateway(app), "watch", { actors, once: true })))
      frames.push(frame);
    expect(frames).toMatchObject([
      { actor: 0, error: { code: "BAD_REQUEST" } },
      { actor: 1, view: { revision: 1 } },
    ]);
  });
});

it.each([
  [() => expose(chat, {} as never), "allow must be a function"],
  [() => expose(chat, { allow: () => true, emit: [] } as never), "did you mean emits"],
  [() => expose(chat, { allow: () => true, events: { ask: false as never } }), "events.ask must be true or"],
  [() => expose(chat, { allow: () => true, emits: ["*"] }), "emits[0] must be"],
  [
    () => actorGateway(app, { authenticate: () => null, kinds: [chat as never] }),
    "kinds[0] must be the result of expose",
  ],
  [() => chatGateway(app, { origins: ["*"] }), "origins[0] must be"],
  [() => chatGateway(app, { basePath: "actors" }), "basePath must be"],
  [() => chatGateway(app, { actorsMax: 0 }), "actorsMax must be"],
])("rejects an invalid option (%#)", (call, message) => {
  expect(call).toThrow(message);
});
