/** One page, several users, and no call of `reset()`. The login is a cookie, which the client cannot see. */
import { describe, expect, it, vi } from "vitest";
import { USER_HEADER } from "../../../src/web/browser/wire.js";
import { simulatedSite } from "./simulated-site.js";
import { chatGateway, post, startChats } from "./stage.js";

const BUMP = { type: "bump" };

async function openPage(gateway = {}) {
  const site = await simulatedSite({ gateway });
  const onError = vi.fn();
  const login = { ready: Promise.resolve() };
  const client = site.connect({
    onError,
    headers: () => login.ready.then(() => ({})),
    fetch: (url, init) => {
      const headers = new Headers(init.headers);
      headers.set("authorization", site.state.user);
      return site.fetch(url, { ...init, headers });
    },
  });
  const ref = client.ref("room", "a", { create: true });
  const readers: unknown[] = [];
  ref.subscribe(({ context }) => readers.push(context["reader"]));
  await site.pass(3_000);
  const failures = (): unknown[] => onError.mock.calls.map(([{ code }]) => code);
  const count = async (): Promise<unknown> => (await site.settle(site.rooms.get("a")))?.context.count;
  return { site, client, ref, readers, login, failures, count };
}

describe("events", () => {
  it("rejects the events that have waited for the last user, and applies those of the next", async () => {
    const { site, ref, failures, count } = await openPage();
    site.cut(20_000);
    ref.send(BUMP);
    ref.send(BUMP);
    await site.pass(20_000);
    site.state.user = "bob";
    for (let sent = 0; sent < 3; sent++) ref.send(BUMP);
    await site.pass(20_000);
    expect([failures(), await count()]).toEqual([["FORBIDDEN", "FORBIDDEN"], 3]);
  });

  it("rejects the events behind one in flight at a quick change of the user", async () => {
    const { site, ref, failures, count } = await openPage();
    for (let sent = 0; sent < 3; sent++) ref.send(BUMP);
    await site.pass(1);
    site.state.user = "bob";
    await site.pass(5_000);
    expect([failures(), await count()]).toEqual([["FORBIDDEN", "FORBIDDEN"], 1]);
  });

  it("rejects an event whose headers have waited for the next sign-in", async () => {
    const { site, ref, login, failures, count } = await openPage();
    login.ready = new Promise((resolve) => void site.clock.setTimeout(resolve, 10_000));
    ref.send(BUMP);
    site.state.user = "bob";
    await site.pass(15_000);
    expect([failures(), await count()]).toEqual([["FORBIDDEN"], 0]);
  });

  it("applies a long burst of the next user, whose first attempt the gateway has rejected", async () => {
    const { site, ref, failures, count } = await openPage();
    site.state.user = "bob";
    site.failures.allow = 1;
    for (let sent = 0; sent < 100; sent++) ref.send(BUMP);
    await site.pass(20_000);
    expect([failures(), await count()]).toEqual([[], 100]);
  });

  it("applies waiting events when their user is back after a sign-out", async () => {
    const { site, ref, failures, count } = await openPage();
    site.state.user = "";
    ref.send(BUMP);
    await site.pass(100);
    site.state.user = "ann";
    await site.pass(5_000);
    expect([failures(), await count()]).toEqual([[], 1]);
  });

  it("does not lengthen the backoff by the events that are sent during it", async () => {
    const { site, ref, count } = await openPage();
    site.cut(1_000);
    for (let sent = 0; sent < 10; sent++) {
      ref.send(BUMP);
      await site.pass(100);
    }
    await site.pass(2_500);
    expect(await count()).toBe(10);
  });
});

describe("views", () => {
  it("drops the last user's views at the next user's first answer, and opens the stream again", async () => {
    const { site, client, ref, readers } = await openPage();
    const other = client.ref("room", "b", { create: true });
    await site.settle(other.ready);
    site.state.user = "bob";
    await site.settle(other.request(BUMP));
    expect(ref.getSnapshot().context["reader"]).toBeUndefined();
    await site.send("a", { type: "bump" });
    await site.pass(1_000);
    expect([...new Set(readers)]).toEqual(["ann", undefined, "bob"]);
    expect([ref, other].map((each) => each.getSnapshot().context)).toEqual([
      { count: 1, reader: "bob" },
      { count: 1, reader: "bob" },
    ]);
  });

  it("hides the views after a sign-out, and shows them after a sign-in", async () => {
    const { site, ref } = await openPage();
    site.state.user = "";
    ref.send(BUMP);
    await site.pass(3_000);
    expect(ref.getSnapshot()).toMatchObject({ status: "failed", error: { code: "UNAUTHENTICATED" } });
    site.state.user = "ann";
    await site.pass(16_000);
    expect(ref.getSnapshot().context).toEqual({ count: 0, reader: "ann" });
  });

  it("creates the next user's first actor, but not one for which the last user has waited", async () => {
    const { site, client } = await openPage();
    site.cut(5_000);
    const waiting = client.ref("room", "ann's", { create: true });
    waiting.subscribe(() => {});
    await site.pass(5_000);
    site.state.user = "bob";
    const { context } = await site.settle(client.ref("room", "bob's", { create: true }).ready);
    site.cut();
    await site.pass(5_000);
    expect([context["reader"], waiting.getSnapshot().error?.code]).toEqual(["bob", "ACTOR_NOT_FOUND"]);
  });

  it("keeps one stream for a visitor who has a new id in each request", async () => {
    let visitors = 0;
    const { site, client, ref } = await openPage({ authenticate: () => `visitor ${++visitors}` });
    await site.settle(client.ref("room", "b", { create: true }).ready);
    await site.pass(5_000);
    expect([ref.getSnapshot().status, site.traffic.watches.length]).toEqual(["active", 2]);
  });
});

it("names the user by a digest, also in a rejection and to a page of another origin", async () => {
  await using app = await startChats();
  const origin = "https://app.example.com";
  const [first, second] = [chatGateway(app, { origins: [origin] }), chatGateway(app)];
  const { headers } = await post(first, "send", {}, { origin, authorization: "ann@example.com" });
  const nameAtSecond = async (authorization: string) =>
    (await post(second, "send", {}, { authorization })).headers.get(USER_HEADER);
  expect(headers.get("access-control-expose-headers")).toBe(USER_HEADER);
  expect(headers.get(USER_HEADER)).toMatch(/^[\w-]{16}$/);
  expect(await nameAtSecond("ann@example.com")).toBe(headers.get(USER_HEADER));
  expect(await nameAtSecond("bob@example.com")).not.toBe(headers.get(USER_HEADER));
});
