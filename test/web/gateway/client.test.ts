/** The browser's client against a real gateway: events, snapshots, streams and reconnects. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, inject, it, vi } from "vitest";
import type { App } from "../../../src/app.js";
import { connectActors } from "../../../src/browser.js";
import { ActorFeed } from "../../../src/web/gateway/actor-feed.js";
import { eventually } from "../../support/eventually.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { sample } from "../../support/sample.js";
import { chat, chatGateway, connect, framesOf, listen, post, say, startChats, tokensOf } from "./stage.js";

let app: App;
beforeAll(async () => void (app = await startChats()));
afterAll(() => app.stop());

const CREATE = { create: true };
const note = (id: string, value: unknown) => app.actors.of(chat).send(id, { type: "note", value, by: "server" });
const textsOf = (tokens: readonly { text: unknown }[]): unknown[] => tokens.map(({ text }) => text);

describe("events", () => {
  it("applies events once and in order, although answers are lost", async () => {
    const gateway = chatGateway(app);
    let requests = 0;
    const fetch = async (url: string, init: RequestInit): Promise<Response> => {
      const response = await gateway.fetch(new Request(url, init));
      if (url.endsWith("/send") && ++requests % 4 === 0) throw new TypeError("fetch failed");
      return response;
    };
    const ref = connect(gateway, "ann", { fetch }).ref("chat", "ann/order", CREATE);
    for (let value = 0; value < 7; value++) ref.send({ type: "note", value });
    expect((await ref.request({ type: "note", value: 7 })).context.notes).toEqual([0, 1, 2, 3, 4, 5, 6, 7]);
    expect(ref.getSnapshot().revision).toBe(9);
  });

  it("reports a rejected event, and goes on with the next", async () => {
    const onError = vi.fn();
    const ref = connect(chatGateway(app), "ann", { onError }).ref("chat", "ann/rejected", CREATE);
    const circle: { self?: unknown } = {};
    ref.send({ type: "note", value: (circle.self = circle) });
    ref.send({ type: "crash" });
    await ref.request({ type: "close" });
    await expect(ref.request({ type: "ask" })).rejects.toMatchObject({ code: "ACTOR_DONE", outcome: "notStarted" });
    expect(onError.mock.calls).toMatchObject([
      [{ code: "ACTOR_INVALID_EVENT" }, { id: "ann/rejected" }],
      [{ code: "ACTOR_STEP_FAILED" }, { event: { type: "crash" } }],
    ]);
  });

  const PROXY_STATUSES = sample([401, 429, 500, 504], 2);

  it.each(PROXY_STATUSES)("repeats an event after a proxy's %i with an error code of its own", async (status) => {
    const gateway = chatGateway(app);
    let sends = 0;
    const fetch = async (url: string, init: RequestInit): Promise<Response> => {
      const response = await gateway.fetch(new Request(url, init));
      return url.endsWith("/send") && sends++ === 0
        ? Response.json({ error: { code: "PROXY" } }, { status })
        : response;
    };
    const ref = connect(gateway, "ann", { fetch }).ref("chat", `ann/proxy-${status}`, CREATE);
    expect((await ref.request({ type: "note", value: 1 })).context.notes).toEqual([1]);
  });

  it("bounds the waiting events by count, by time and by close", async () => {
    const fetch = () => Promise.resolve(new Response("Bad Gateway", { status: 502 }));
    const client = connect("/actors", "ann", { fetch, queueMax: 1, deliveryTimeoutMs: 200 });
    const ref = client.ref("chat", "ann/down");
    const first = ref.request({ type: "ask" });
    await expect(ref.request({ type: "ask" })).rejects.toMatchObject({ code: "QUEUE_FULL" });
    await expect(first).rejects.toMatchObject({ code: "TIMED_OUT", outcome: "unknown" });
    const last = ref.request({ type: "ask" });
    client.close();
    await expect(last).rejects.toMatchObject({ code: "CLOSED" });
    await expect(ref.ready).rejects.toMatchObject({ code: "CLOSED" });
    expect(client.status).toBe("closed");
  });

  it("carries dates, big integers, bytes and text that looks like framing", async () => {
    const { url } = await listen(chatGateway(app).node);
    const value = [new Date(5), 2n ** 62n, Uint8Array.of(0, 255), { $date: 1 }, '\r\n\ndata: {"actor":0}\n\n\u2028😀'];
    await connect(url, "ann").ref("chat", "ann/values", CREATE).request({ type: "note", value });
    expect((await app.actors.of(chat).get("ann/values"))?.context.notes).toEqual([value]);
    expect((await connect(url, "ann").ref("chat", "ann/values").ready).context.notes).toEqual([value]);
  });
});

describe("snapshots", () => {
  it("matches nothing before the first view, and then as XState does", async () => {
    const client = connect(chatGateway(app), "ann");
    const ref = client.ref("chat", "ann/match", CREATE);
    const empty = ref.getSnapshot();
    expect([empty.status, empty.matches("idle"), empty.hasTag("busy")]).toEqual(["loading", false, false]);
    const { matches, hasTag } = await ref.request({ type: "ask" });
    expect([matches({ answering: "typing" }), matches("answering"), matches("idle"), hasTag("busy")]).toEqual([
      true,
      true,
      false,
      true,
    ]);
    expect(client.ref("chat", "ann/match")).toBe(ref);
  });

  it.each([0, 2_000])("ignores an answer that arrives after a later view, with a clock set back %i ms", async (ms) => {
    const id = `ann/overtaken-${ms}`;
    const gateway = chatGateway(app);
    const fetch = async (url: string, init: RequestInit): Promise<Response> => {
      const response = await gateway.fetch(new Request(url, init));
      if (url.endsWith("/watch")) return response;
      {
        const { now } = Date;
        using _ = vi.spyOn(Date, "now").mockImplementation(() => now() - ms);
        await note(id, 2);
      }
      await eventually(() => expect(ref.getSnapshot().revision).toBe(3));
      return response;
    };
    const ref = connect(gateway, "ann", { fetch }).ref("chat", id, CREATE);
    const answer: { revision: number } = await ref.request({ type: "note", value: 1 });
    expect([answer.revision, ref.getSnapshot().revision]).toEqual([2, 3]);
  });

  it("does not bring a deleted actor back, and follows the next actor with its id", async () => {
    const client = connect(chatGateway(app), "ann");
    const ref = client.ref("chat", "ann/reborn", CREATE);
    await ref.request({ type: "note", value: "old" });
    // This marks the reference as used. For an unused one, a later `create` would create the actor again.
    await ref.ready;
    await app.actors.of(chat).delete("ann/reborn");
    await eventually(() => expect(ref.getSnapshot().error?.code).toBe("ACTOR_NOT_FOUND"));
    await client.ref("chat", "ann/forces-a-reconnect", CREATE).ready;
    await expect(client.ref("chat", "ann/reborn", CREATE).request({ type: "ask" })).rejects.toMatchObject({
      code: "ACTOR_NOT_FOUND",
    });
    await app.actors.of(chat).create("ann/reborn", { id: "" });
    await eventually(() => expect(ref.getSnapshot()).toMatchObject({ revision: 1, context: { notes: [] } }));
    expect((await ref.ready).status).toBe("active");
  });

  it("rejects only the actors beyond the limit, and makes room by leaving out unused ones", async () => {
    const client = connect(chatGateway(app, { actorsMax: 1 }), "ann");
    const [first, second] = [client.ref("chat", "ann/1", CREATE), client.ref("chat", "ann/2", CREATE)];
    const loaded = first.ready;
    await expect(second.ready).rejects.toMatchObject({ code: "TOO_MANY_ACTORS", limit: 1 });
    await loaded;
    first.subscribe(() => {}).unsubscribe();
    second.release();
    expect((await client.ref("chat", "ann/3", CREATE).ready).revision).toBe(1);
  });

  it("loads an actor beyond the limit as soon as another is released", async () => {
    const client = connect(chatGateway(app, { actorsMax: 1 }), "ann");
    const [first, second] = [client.ref("chat", "ann/1", CREATE), client.ref("chat", "ann/2", CREATE)];
    const subscription = first.subscribe(() => {});
    await expect(second.ready).rejects.toMatchObject({ code: "TOO_MANY_ACTORS" });
    await first.ready;
    subscription.unsubscribe();
    await eventually(() => expect(second.getSnapshot().status).toBe("active"));
  });

  it("looks again for a missing actor that has accepted an event", async () => {
    // The gateway's own lookups never come.
    using _ = vi.spyOn(ActorFeed.prototype, "tick").mockReturnValue(true);
    const ref = connect(chatGateway(app), "ann").ref("chat", "ann/later");
    await expect(ref.ready).rejects.toMatchObject({ code: "ACTOR_NOT_FOUND" });
    await app.actors.of(chat).create("ann/later", { id: "ann/later" });
    ref.send({ type: "ask" });
    await eventually(() => expect(ref.getSnapshot().matches("answering")).toBe(true));
  });
});

describe("streams", () => {
  it("numbers the exposed chunks, and delivers them before the view that ends them", async () => {
    const ref = connect(chatGateway(app), "ann").ref("chat", "ann/stream", CREATE);
    const tokens = tokensOf(ref);
    await ref.request({ type: "ask" });
    let atTheEnd: unknown;
    ref.subscribe(({ matches }) => matches("idle") && (atTheEnd ??= [...tokens]));
    say("ann/stream", "HIDDEN", "a", "HIDDEN", "b");
    await ref.request({ type: "end" });
    await eventually(() =>
      expect(atTheEnd).toMatchObject([
        { text: "a", offset: 0 },
        { text: "b", offset: 1, hasGap: false },
      ]),
    );
  });

  it("gives a late reader and a late listener the running stream, but not an ended one", async () => {
    const gateway = chatGateway(app);
    const ref = connect(gateway, "ann").ref("chat", "all/late", CREATE);
    const first = tokensOf(ref);
    for (const text of ["ended", "a"]) {
      await ref.request({ type: "end" });
      await ref.request({ type: "ask" });
      say("all/late", text);
      await eventually(() => expect(first.at(-1)?.text).toBe(text));
    }
    const late = [tokensOf(ref), tokensOf(connect(gateway, "bob").ref("chat", "all/late"))];
    say("all/late", "b");
    await eventually(() =>
      expect([first, ...late].map(textsOf)).toEqual([
        ["ended", "a", "b"],
        ["a", "b"],
        ["a", "b"],
      ]),
    );
    expect(first[0]?.run).not.toBe(first[1]?.run);
  });

  it.each([
    ["is still running", false],
    ["has ended meanwhile", true],
  ])("continues at another replica with a stream that %s", async (_, hasEnded) => {
    const id = `all/moved-${hasEnded}`;
    const [old, next] = [chatGateway(app), chatGateway(app)];
    let gateway = old;
    const client = connect(old, "ann", { fetch: (url, init) => gateway.fetch(new Request(url, init)) });
    const ref = client.ref("chat", id, CREATE);
    const tokens = tokensOf(ref);
    await ref.request({ type: "ask" });
    say(id, "a");
    await eventually(() => expect(tokens).toHaveLength(1));
    const statuses: string[] = [];
    client.subscribe(({ status }) => statuses.push(status));
    old.close();
    say(id, "b");
    if (hasEnded) await app.actors.of(chat).send(id, { type: "end" });
    gateway = next;
    await eventually(() => expect(textsOf(tokens)).toEqual(["a", "b"]));
    expect([statuses[0], statuses.at(-1)]).toEqual(["reconnecting", "connected"]);
    if (hasEnded) return;
    const others = tokensOf(connect(next, "bob").ref("chat", id));
    await eventually(() => expect(textsOf(others)).toEqual(["a", "b"]));
  });

  it("tells a reader of a gap", async () => {
    const gateway = chatGateway(app, { bufferBytesMax: 1_000 });
    const ref = connect(gateway, "ann").ref("chat", "all/gap", CREATE);
    const all = tokensOf(ref);
    await ref.request({ type: "ask" });
    say("all/gap", ...Array.from({ length: 20 }, String));
    await eventually(() => expect(all).toHaveLength(20));
    const late = tokensOf(connect(gateway, "bob").ref("chat", "all/gap"));
    await eventually(() => expect(late.at(-1)).toMatchObject({ offset: 19, hasGap: true }));
    expect(late.length).toBeLessThan(20);
  });

  it("delivers the machine's listed events once, also across a reconnect", async () => {
    const client = connect(chatGateway(app), "ann");
    const ref = client.ref("chat", "ann/ring", CREATE);
    const heard: unknown[] = [];
    ref.on("*", (event) => heard.push(event));
    await ref.ready;
    await ref.request({ type: "ring" });
    const other = client.ref("chat", "ann/ring-2", CREATE);
    await app.actors.of(chat).send("ann/ring", { type: "ring" });
    await Promise.all([other.ready, ref.request({ type: "note", value: 1 })]);
    await eventually(() => expect(ref.getSnapshot().revision).toBe(4));
    expect(heard).toEqual([
      { type: "rang", times: 1 },
      { type: "rang", times: 1 },
    ]);
  });

  it("skips views for a slow reader, and disconnects one that does not read", async () => {
    const gateway = chatGateway(app);
    const fast = connect(gateway, "bob").ref("chat", "all/slow", CREATE);
    await fast.ready;
    const watch = { actors: [{ kind: "chat", id: "all/slow" }] };
    const slow = await post(gateway, "watch", watch);
    for (let count = 0; count < 10; count++) {
      const { revision } = await note("all/slow", count === 0 ? "x".repeat(70_000) : count);
      await vi.waitUntil(() => fast.getSnapshot().revision === revision, { interval: 1, timeout: PATIENCE_MS });
    }
    const revisions: number[] = [];
    for await (const frame of framesOf(slow))
      if ("view" in frame && revisions.push(frame.view.revision) && revisions.at(-1) === 11) break;
    expect(revisions.length).toBeLessThanOrEqual(3);

    const strict = chatGateway(app, { stallTimeoutMs: 10, recheckMs: 20, connectionsMax: 1 });
    const stalled = await post(strict, "watch", watch);
    await eventually(async () => expect((await post(strict, "watch", watch)).status).toBe(200));
    await expect(stalled.text()).rejects.toThrow("does not read");
  });
});

describe("the connection", () => {
  it("rejects ready after a 401, and recovers with fresh credentials", async () => {
    let headers = {};
    const client = connect(chatGateway(app), "", { headers: () => Promise.resolve(headers) });
    const ref = client.ref("chat", "ann/signed-out", CREATE);
    await expect(ref.ready).rejects.toMatchObject({ code: "UNAUTHENTICATED" });
    expect(client.getSnapshot()).toMatchObject({ status: "reconnecting", error: { code: "UNAUTHENTICATED" } });
    headers = { authorization: "ann" };
    await eventually(() => expect(ref.getSnapshot().status).toBe("active"));
    expect(client.getSnapshot()).toEqual({ status: "connected" });
  });

  it("rejects an invalid option", () => {
    expect(() => connectActors("/actors", { headers: {} as never })).toThrow("headers must be a function");
    expect(() => connectActors("/actors", { header: 1 } as never)).toThrow("header is not an option");
  });
});

describe("a reference without subscribers, in a process", () => {
  /** Resolves with the output of a program that never closes its client. */
  async function outputOf(program: string): Promise<string> {
    const { url } = await listen(chatGateway(app).node);
    const start = `
      import { setTimeout as sleep } from "node:timers/promises";
      import { connectActors } from "fractal-tree/browser";
      const client = connectActors("${url}", { headers: () => ({ authorization: "ann" }) });`;
    const args = ["--expose-gc", "--input-type=module", "--eval", start + program];
    const options = { cwd: inject("programs"), timeout: PATIENCE_MS };
    return (await promisify(execFile)(process.execPath, args, options)).stdout;
  }

  it("creates its actor although it is dropped at once, is then collected, and lets the process end", async () => {
    await outputOf(`
      const weak = new WeakRef(client.ref("chat", "ann/dropped", { create: true }));
      globalThis.other = client.ref("chat", "ann/kept", { create: true });
      do await sleep(0).then(() => gc()).then(() => sleep(50)).then(() => gc());
      while (weak.deref() !== undefined);`);
    expect(await app.actors.of(chat).get("ann/dropped")).not.toBeNull();
  });

  it("lets the process end after its last subscriber, and not before", async () => {
    const output = outputOf(`
      const ref = client.ref("chat", "ann/last-subscriber", { create: true });
      await ref.ready;
      await sleep(100);
      const { unsubscribe } = ref.subscribe(({ context }) => context.notes.length === 2 && unsubscribe());
      ref.send({ type: "note", value: "first" });
      process.on("exit", () => console.log(ref.getSnapshot().context.notes.join()));`);
    await eventually(async () => {
      expect((await app.actors.of(chat).get("ann/last-subscriber"))?.context.notes).toEqual(["first"]);
    });
    await note("ann/last-subscriber", "second");
    expect(await output).toBe("first,second\n");
  });
});
