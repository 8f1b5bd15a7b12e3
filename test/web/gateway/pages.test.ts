/** What a page shows and hears, in virtual time, behind three gateways without sticky sessions. */
import { describe, expect, it, vi } from "vitest";
import type { RemoteActor } from "../../../src/browser.js";
import { simulatedSite } from "./simulated-site.js";

function listen(ref: RemoteActor): unknown[] {
  const heard: unknown[] = [];
  ref.on("*", ({ text }) => heard.push(text), { onGap: () => heard.push("gap") });
  return heard;
}

async function openPage(options: Parameters<typeof simulatedSite>[0] = {}) {
  const site = await simulatedSite(options);
  const client = site.connect();
  const ref = client.ref("room", "a", { create: true });
  const statuses: string[] = [];
  const { unsubscribe } = ref.subscribe(({ status }) => statuses.push(status));
  await site.pass(1_000);
  return { site, client, ref, statuses, unsubscribe };
}

describe("snapshots", () => {
  it.each(["bump", "finish"] as const)("follows an id that is used again after %s", async (type) => {
    const { site, ref } = await openPage();
    await site.send("a", { type });
    await site.pass(1_000);
    await site.settle(site.rooms.delete("a"));
    await site.pass(1_000);
    expect(ref.getSnapshot().error?.code).toBe("ACTOR_NOT_FOUND");
    await site.create("a");
    await site.pass(200);
    expect(ref.getSnapshot()).toMatchObject({ status: "active", revision: 1 });
  });

  it("creates a deleted actor again when the page opens it again, but not when it renders again", async () => {
    const { site, client, unsubscribe } = await openPage();
    await site.settle(site.rooms.delete("a"));
    await site.pass(1_000);
    const again = client.ref("room", "a", { create: true });
    site.cut();
    await site.pass(5_000);
    expect(again.getSnapshot().status).toBe("failed");
    unsubscribe();
    expect(await site.settle(again.ready)).toMatchObject({ status: "active" });
  });

  it.each([false, true])(
    "creates an actor that is opened before its deletion is shown (hidden: %s)",
    async (isHidden) => {
      const { site, client, ref, unsubscribe } = await openPage();
      site.setHidden(isHidden);
      unsubscribe();
      await site.settle(site.rooms.delete("a"));
      client.ref("room", "a", { create: true }).subscribe(() => {});
      await site.pass(6_000);
      expect(ref.getSnapshot().status).toBe("active");
    },
  );

  it("does not bring back an actor that is deleted after the page has opened it again", async () => {
    const { site, client, ref, unsubscribe } = await openPage();
    unsubscribe();
    client.ref("room", "a", { create: true }).subscribe(() => {});
    await site.pass(1_000);
    await site.settle(site.rooms.delete("a"));
    site.cut();
    await site.pass(2_000);
    expect(ref.getSnapshot().error?.code).toBe("ACTOR_NOT_FOUND");
  });

  it.each([
    [false, { status: "active" }],
    [true, { code: "CLOSED" }],
  ])("settles ready anew when a missing actor is to be created (closed: %s)", async (isClosed, outcome) => {
    const site = await simulatedSite();
    const client = site.connect();
    await site.settle(client.ref("room", "a").ready.catch(() => {}));
    if (isClosed) client.close();
    const { ready } = client.ref("room", "a", { create: true });
    expect(await site.settle(ready.catch((error: unknown) => error))).toMatchObject(outcome);
  });

  it.each(["crash", "bump"])("keeps a pause or a deletion that overtakes the answer to %s", async (type) => {
    let delayMs = 0;
    const { site, ref, statuses } = await openPage({ whileAllowing: () => delayMs });
    delayMs = 500;
    const answer = ref.request({ type });
    await site.pass(700);
    if (type === "bump") await site.settle(site.rooms.delete("a"));
    await site.settle(answer);
    expect(statuses).toEqual(["active", "active", type === "bump" ? "failed" : "paused"]);
  });

  it("resolves a request with the new snapshot although context has thrown once", async () => {
    const site = await simulatedSite();
    site.failures.context = 1;
    const answer = site.connect().ref("room", "a", { create: true }).request({ type: "bump" });
    expect((await site.settle(answer)).context["count"]).toBe(1);
  });

  it("does not notice that a call to another actor has failed once in allow", async () => {
    const errors: unknown[] = [];
    const whileAllowing = (): number => {
      if (errors.length > 0) throw errors.pop();
      return 0;
    };
    const { site, ref, statuses } = await openPage({ whileAllowing });
    const heard = listen(ref);
    errors.push(await site.settle(site.rooms.send("missing", { type: "bump" }).catch((error: unknown) => error)));
    site.cut();
    await site.send("a", { type: "ring", text: "1" });
    await site.pass(3_000);
    expect([errors, heard, statuses]).toEqual([[], ["1"], ["active", "active"]]);
  });

  it("stays current after an answer that comes before the watch is allowed again", async () => {
    const { site, ref } = await openPage();
    site.state.isAllowed = false;
    site.cut();
    await site.pass(2_000);
    site.state.isAllowed = true;
    await site.settle(ref.request({ type: "bump" }));
    await site.send("a", { type: "bump" });
    await site.pass(1_000);
    expect(ref.getSnapshot().context["count"]).toBe(2);
  });

  it("shows a pause, which has no revision of its own", async () => {
    const { site, ref } = await openPage();
    await site.send("a", { type: "crash" });
    await site.pass(1_000);
    expect(ref.getSnapshot().status).toBe("paused");
  });

  it.each(["allow", "context"] as const)("does not notice that %s has thrown once", async (hook) => {
    const { site, ref, statuses } = await openPage({ gateway: { recheckMs: 1_000 } });
    const heard = listen(ref);
    site.failures[hook] = 1;
    for (const text of ["1", "2", "3", "4"]) {
      await site.send("a", { type: "ring", text });
      await site.pass(400);
    }
    await site.pass(1_000);
    expect([site.failures[hook], heard, ref.getSnapshot().revision]).toEqual([0, ["1", "2", "3", "4"], 5]);
    expect(statuses).not.toContain("failed");
  });

  it("reports a function that keeps throwing, and recovers within seconds", async () => {
    const { site, ref } = await openPage();
    site.failures.allow = Infinity;
    await site.pass(100_000);
    expect(ref.getSnapshot().error?.code).toBe("INTERNAL");
    site.failures.allow = 0;
    await site.pass(5_000);
    expect(ref.getSnapshot().status).toBe("active");
  });

  it.each([false, true])(
    "does not say connected while the gateway cannot serve an actor (hidden: %s)",
    async (isHidden) => {
      let delayMs = 0;
      const site = await simulatedSite({ whileAllowing: () => delayMs });
      const client = site.connect();
      client.ref("room", "a", { create: true }).subscribe(() => {});
      site.setHidden(isHidden);
      await site.pass(1_000);
      delayMs = 60_000;
      await site.pass(45_000);
      expect(client.getSnapshot()).toMatchObject({ status: "reconnecting", error: { code: "UNAVAILABLE" } });
      delayMs = 0;
      await site.pass(25_000);
      expect(client.status).toBe("connected");
    },
  );
});

describe("events", () => {
  it.each([0, 30, -30, 5_000, -5_000, 3_600_000])(
    "hears what follows on, and nothing from before, with a clock %i ms ahead",
    async (skewMs) => {
      const site = await simulatedSite({ skewMs });
      await site.pass(10_000);
      await site.create("a");
      await site.send("a", { type: "ring", text: "old" });
      await site.send("a", { type: "talk", text: "old" });
      await site.pass(1_000);
      const ref = site.connect().ref("room", "a");
      const heard = listen(ref);
      ref.send({ type: "ring", text: "reply" });
      await site.pass(2_000);
      expect(heard).toEqual(["reply"]);
    },
  );

  it("hears an event that is emitted before its first request arrives, and is sent no earlier one", async () => {
    const site = await simulatedSite();
    await site.create("a");
    await site.send("a", { type: "ring", text: "old" });
    site.cut(3_000);
    const heard = listen(site.connect().ref("room", "a"));
    await site.send("a", { type: "ring", text: "new" });
    await site.pass(15_000);
    expect(heard).toEqual(["new"]);
    expect(site.traffic.frames.join("")).not.toContain("old");
  });

  it("hears the machine's events and whole runs in a hidden tab, and after a minute offline", async () => {
    const { site, ref } = await openPage();
    const heard = listen(ref);
    site.setHidden(true);
    await site.pass(200_000);
    await site.send("a", { type: "ring", text: "1" });
    await site.send("a", { type: "talk", text: "2" });
    await site.pass(6_000);
    site.cut(50_000);
    await site.send("a", { type: "talk", text: "3" });
    await site.pass(1_000);
    await site.send("a", { type: "ring", text: "4" });
    await site.pass(70_000);
    expect(heard).toEqual(["1", "2a", "2b", "3a", "3b", "4"]);
  });

  it("hears a new actor's first event in a hidden tab after the page's clock was set back", async () => {
    const site = await simulatedSite();
    site.setHidden(true);
    const heard = listen(site.connect().ref("room", "a"));
    const wrongNow = Date.now.bind(Date);
    Date.now = () => wrongNow() - 3_600_000;
    await site.pass(7_000);
    await site.create("a");
    await site.send("a", { type: "ring", text: "1" });
    await site.pass(7_000);
    expect(heard).toEqual(["1"]);
  });

  it("hears the events of a view that makes the page connect again", async () => {
    const { site, client, ref } = await openPage();
    const heard = listen(ref);
    ref.subscribe(() => client.ref("room", "b").subscribe(() => {}));
    await site.pass(1_000);
    await site.send("a", { type: "ring", text: "1" });
    await site.pass(1_000);
    expect(heard).toEqual(["1"]);
  });

  it.each([
    ["a long absence", 200_000, false],
    ["a move", 20_000, true],
  ])("is told of a gap after %s, unless the actor has not changed", async (_, downMs, moves) => {
    const { site, client, ref } = await openPage();
    const [changed, unchanged] = [listen(ref), listen(client.ref("room", "b", { create: true }))];
    await site.pass(1_000);
    site.cut(downMs);
    await site.pass(11_000);
    await site.send("a", { type: "ring", text: "lost" });
    if (moves) await site.moveActors();
    await site.pass(downMs + 20_000);
    expect([changed, unchanged]).toEqual([["gap"], []]);
  });

  it("is told of a gap after a full buffer", async () => {
    const { site, ref } = await openPage({ gateway: { bufferBytesMax: 500 } });
    const heard = listen(ref);
    await site.pass(1_000);
    site.cut(3_000);
    for (const text of ["1", "2", "3", "4"]) await site.send("a", { type: "ring", text });
    await site.pass(20_000);
    expect(heard).toEqual(["gap", "3", "4"]);
  });

  it.each([false, true])("does not hear what was emitted during a denial (hidden: %s)", async (isHidden) => {
    const { site, ref } = await openPage({ gateway: { recheckMs: 1_000 } });
    const heard = listen(ref);
    site.setHidden(isHidden);
    site.state.isAllowed = false;
    await site.pass(10_000);
    await site.send("a", { type: "ring", text: "secret" });
    site.state.isAllowed = true;
    await site.pass(10_000);
    await site.send("a", { type: "ring", text: "open" });
    await site.pass(10_000);
    expect(heard).toEqual(["open"]);
  });
});

describe("references", () => {
  it("creates and follows an actor for a reference alone, and again once it is released", async () => {
    const site = await simulatedSite();
    const client = site.connect();
    const ref = client.ref("room", "a", { create: true });
    await site.pass(1_000);
    await site.send("a", { type: "bump" });
    await site.pass(1_000);
    expect(ref.getSnapshot().context["count"]).toBe(1);
    await site.settle(site.rooms.delete("a"));
    await site.pass(1_000);
    ref.release();
    client.ref("room", "a", { create: true });
    await site.pass(1_000);
    expect(ref.getSnapshot().context["count"]).toBe(0);
  });

  it("gives the places of references alone to subscribed and read ones", async () => {
    const site = await simulatedSite({ gateway: { actorsMax: 2 } });
    const client = site.connect();
    const open = (id: string): RemoteActor => client.ref("room", id, { create: true });
    const [held, read] = [open("held"), open("read")];
    await site.pass(1_000);
    read.getSnapshot();
    const alone = ["a", "b", "c"].map(open);
    await site.pass(1_000);
    held.subscribe(() => {});
    await site.pass(1_000);
    const shown = [held, read, ...alone].map((ref) => ref.getSnapshot().error?.code ?? ref.getSnapshot().status);
    expect(shown).toEqual(["active", "active", "TOO_MANY_ACTORS", "TOO_MANY_ACTORS", "TOO_MANY_ACTORS"]);
  });

  it("keeps a snapshot current that is only read, until a subscriber needs its place", async () => {
    const site = await simulatedSite({ gateway: { actorsMax: 1 } });
    const client = site.connect();
    const read = client.ref("room", "a", { create: true });
    const poll = async () => {
      for (let count = 0; count < 10; count++) await site.pass(200).then(read.getSnapshot);
      return read.getSnapshot();
    };
    expect(await poll()).toMatchObject({ status: "active" });
    const held = client.ref("room", "b", { create: true });
    const { unsubscribe } = held.subscribe(() => {});
    expect([(await poll()).error?.code, held.getSnapshot().status]).toEqual(["TOO_MANY_ACTORS", "active"]);
    expect(site.traffic.watches.length).toBeLessThanOrEqual(3);
    unsubscribe();
    expect(await poll()).toMatchObject({ status: "active" });
  });

  it("serves the first rows of a list that is too long for one request", async () => {
    const { site, client, ref } = await openPage({ gateway: { actorsMax: 3, bodyBytesMax: 2_000 } });
    const rows = Array.from({ length: 100 }, (_, row) => client.ref("room", `row-${row}`, { create: true }));
    for (const row of rows) row.subscribe(() => {});
    await site.send("a", { type: "bump" });
    await site.pass(2_000);
    expect([client.status, ref.getSnapshot().context["count"]]).toEqual(["connected", 1]);
    expect([rows[1]?.getSnapshot().status, rows[99]?.getSnapshot().error?.code]).toEqual(["active", "TOO_MANY_ACTORS"]);
  });

  it("does not show an answer in a row beyond actorsMax, where it would grow old", async () => {
    const { site, client } = await openPage({ gateway: { actorsMax: 1 } });
    const row = client.ref("room", "b", { create: true });
    row.subscribe(() => {});
    await site.pass(1_000);
    const answer = await site.settle(row.request({ type: "bump" }));
    expect([answer.context["count"], row.getSnapshot().error?.code]).toEqual([1, "TOO_MANY_ACTORS"]);
  });

  it("does not back off for longer because rows have mounted while requests failed", async () => {
    const { site, client } = await openPage();
    site.cut(1_000);
    for (let row = 0; row < 10; row++) {
      client.ref("room", `row-${row}`).subscribe(() => {});
      await site.pass(100);
    }
    await site.pass(1_000);
    expect(client.status).toBe("connected");
  });

  it("is sent each row's view once while rows mount one by one", async () => {
    const site = await simulatedSite();
    const client = site.connect();
    for (const id of ["a", "b", "c", "d"]) {
      client.ref("room", id, { create: true }).subscribe(() => {});
      await site.pass(500);
    }
    expect(site.traffic.frames.filter((frame) => frame.includes('"view"'))).toHaveLength(4);
  });
});

describe("users", () => {
  it("renews a stream without a sign, and with the current credentials", async () => {
    const { site, client, ref } = await openPage();
    const changes = vi.fn();
    client.subscribe(changes);
    site.state.user = "bob";
    await site.pass(61_000);
    expect([ref.getSnapshot().context["reader"], changes.mock.calls]).toEqual(["bob", []]);
  });

  it("creates an actor after the sign-in for which it has waited", async () => {
    let user: string | null = null;
    const { site, client, ref } = await openPage({ gateway: { authenticate: () => user } });
    user = "ann";
    client.reset();
    await site.pass(1_000);
    expect(ref.getSnapshot().status).toBe("active");
  });

  it("shows and sends nothing of the last user after a reset", async () => {
    const { site, client, ref } = await openPage();
    const unwatched = client.ref("room", "b", { create: true });
    await site.settle(unwatched.request({ type: "bump" }));
    site.cut(2_000);
    const waiting = ref.request({ type: "bump" }).catch((error: unknown) => error);
    site.state.user = "bob";
    client.reset();
    const shown = [ref, unwatched, client].map((each) => each.getSnapshot().status);
    expect(shown).toEqual(["loading", "loading", "connecting"]);
    expect(await site.settle(waiting)).toMatchObject({ code: "CLOSED" });
    await site.pass(10_000);
    expect(ref.getSnapshot().context).toEqual({ count: 0, reader: "bob" });
  });
});
