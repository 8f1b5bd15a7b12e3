/** What the dashboard's server enforces, whatever a page does; and what its stream costs. */
import { once } from "node:events";
import { type IncomingMessage, request, type RequestListener } from "node:http";
import { connect } from "node:net";
import { buffer, json, text } from "node:stream/consumers";
import { afterAll, expect, onTestFinished, test, vi } from "vitest";
import { dashboard, type DashboardOptions } from "../../../src/dashboard.js";
import { EventSink } from "../../../src/operations/dashboard/event-sink.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { TreeFeed } from "../../../src/operations/dashboard/tree-feed.js";
import { TOKEN_HEADER } from "../../../src/operations/dashboard/wire.js";
import { createNode, memoryTransport } from "../../../src/index.js";
import { Observer } from "../../../src/operations/observe/observer.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { startShop } from "./shop.js";

const TOKEN = "sixteen-letters-or-more";
const [READ, ACT, FOLLOW] = ["?read=incidents", "?act=node.command", "?follow=tree"];
const ECHO = JSON.stringify({
  path: "shop.orders",
  name: "echo",
  input: { user: { Password: "hunter2", city: "Delft" } },
});

const node = await startShop(memoryTransport());
const root = node("shop");
afterAll(() => root.stop());

const boardOf = (options: DashboardOptions = {}) =>
  dashboard(root, { token: TOKEN, timeoutMs: PATIENCE_MS, ...options });

async function serve(handler: RequestListener) {
  const server = await listen(handler);
  onTestFinished(() => server.close());
  const open = async (query: string, more: Record<string, string> = {}, body = query === ACT ? ECHO : "") => {
    const headers = { [TOKEN_HEADER]: TOKEN, "content-type": "application/json", ...more };
    const sent = request(`${server.url}/${query}`, { method: body ? "POST" : "GET", headers, agent: false }).end(body);
    return ((await once(sent, "response")) as [IncomingMessage])[0];
  };
  const ask = async (...args: Parameters<typeof open>): Promise<string> => {
    const response = await open(...args);
    return `${response.statusCode} ${await text(response)}`;
  };
  return { open, ask, port: Number(new URL(server.url).port) };
}

test.for<[Record<string, string>, number]>([
  [{ [TOKEN_HEADER]: "" }, 401],
  [{ [TOKEN_HEADER]: `${TOKEN}x` }, 401],
  [{ host: "evil.example" }, 403],
  [{ host: "127.0.0.1.evil.example", origin: "http://127.0.0.1.evil.example" }, 403],
  [{ host: "evil.example", "x-forwarded-host": "localhost" }, 403],
  [{ origin: "http://127.0.0.1:1" }, 403],
  [{ origin: "null" }, 403],
  [{ origin: "https://ops.example:8443" }, 403],
  [{ "sec-fetch-site": "cross-site" }, 403],
  [{ host: "[::1]:8080", origin: "http://[::1]:8080" }, 200],
  [{ host: "ops.example", origin: "https://ops.example" }, 200],
  [{ host: "localhost:3000", origin: "https://ops.example" }, 200],
])("readings, actions and the stream answer %j with %i", async ([headers, status]) => {
  const { open } = await serve(boardOf({ allowActions: true, origins: ["https://ops.example"] }));
  for (const query of [READ, ACT, FOLLOW]) expect((await open(query, headers)).statusCode).toBe(status);
});

test("by itself it listens on 127.0.0.1, with a token of its own", async () => {
  await using server = await dashboard(root).listen();
  expect(server.url).toMatch(/^http:\/\/127\.0\.0\.1:\d+\/#\/\?token=[\w-]{32}$/);
  expect(dashboard(root).link("")).not.toBe(dashboard(root).link(""));
  await expect(dashboard(root).listen({ host: "" })).rejects.toThrow("host must be");
});

test("the page has a strict policy, no secret, and files of less than 50 kB", async () => {
  const { open, ask } = await serve(boardOf());
  expect((await open("")).headers["content-security-policy"]).toMatch(/^default-src 'none'(?!.*unsafe)/);
  const page = await ask("any/path");
  expect(page).not.toContain(TOKEN);
  const files = await Promise.all(
    (page.match(/\?file=[^"]+/g) ?? []).map((file) => open(file, { "accept-encoding": "gzip" })),
  );
  expect(files.map(({ headers }) => headers["cache-control"])).toEqual(
    Array(3).fill(expect.stringContaining("immutable")),
  );
  expect(Buffer.concat(await Promise.all(files.map(buffer))).length).toBeLessThan(50_000);
  expect(await ask("?file=../../package.json")).toMatch(/^404 /);
});

test.for<[DashboardOptions, RegExp]>([
  [{}, /^403 .*allowActions/],
  [{ allowActions: ["task.retry"] }, /^403 /],
  [{ allowActions: ["node.command"] }, /^200 (?!.*Delft).*withheld/],
  [{ allowActions: true, payloads: { hide: ["password"] } }, /^200 (?!.*hunter2).*Delft/],
  [{ allowActions: true, authorize: () => undefined }, /^403 /],
  [{ allowActions: true, authorize: () => ({ who: "bob", allowActions: false }) }, /^403 .*bob/],
  [{ authorize: async () => ({ who: "ada", allowActions: true, payloads: true }) }, /^200 .*hunter2/],
])("with %o a command gets %s", async ([options, answer]) => {
  expect(await (await serve(boardOf(options))).ask(ACT)).toMatch(answer);
});

test("an authorize that throws, or misspells a right, lets nobody in and tells only the server why", async () => {
  using warned = vi.spyOn(process, "emitWarning").mockReturnValue();
  for (const authorize of [() => Promise.reject(new Error("secret")), () => ({ who: "bob", actions: false })])
    expect(await (await serve(boardOf({ authorize }))).ask(READ)).toMatch(/^500 (?!.*secret)/);
  expect(warned).toHaveBeenCalledTimes(2);
});

test("authorize replaces the token, and a stream ends with its sign-in", async () => {
  let isSignedIn = true;
  const { open } = await serve(
    dashboard(root, { timeoutMs: PATIENCE_MS, authorize: () => isSignedIn && { who: "ada" } }),
  );
  const stream = await open(FOLLOW, { [TOKEN_HEADER]: "" });
  isSignedIn = false;
  await expect(text(stream)).rejects.toThrow("aborted");
});

test("malformed requests are told what is wrong", async () => {
  const { ask } = await serve(boardOf({ allowActions: true }));
  expect(await ask(ACT, {}, "")).toMatch(/^405 .*must be POST/);
  expect(await ask(ACT, { "content-type": "text/plain" })).toMatch(/^415 /);
  expect(await ask(ACT, {}, "{")).toMatch(/^400 .*must be JSON/);
  expect(await ask(ACT, {}, " ".repeat(1_100_000))).toMatch(/^413 /);
  expect(await ask("?read=constructor")).toMatch(/^400 .*reading must be/);
  expect(await ask('?read=node&params={"path":"a..b"}')).toMatch(/^400 /);
});

test("it takes a body that a middleware has parsed", async () => {
  const board = boardOf({ allowActions: true });
  const { ask } = await serve(async (incoming, response) =>
    board(Object.assign(incoming, { body: await json(incoming) }), response),
  );
  expect(await ask(ACT)).toMatch(/^200 /);
});

test.for<[object, string]>([
  [{ token: "hunter2" }, "token must be 16 or more"],
  [{ origins: ["ops.example"] }, "origins[0] must be an address"],
  [{ allowActions: "false" }, "allowActions must be true, false or"],
  [{ allowActions: ["restart"] }, "node.restart"],
  [{ payloads: { hide: "password" } }, "payloads.hide must be"],
  [{ authorise: true }, "authorize"],
])("the options %j are refused", ([options, message]) => {
  expect(() => dashboard(root, options)).toThrow(message);
});

test("browsers share one view, which is open only while they look", async () => {
  using followed = vi.spyOn(root, "followTree");
  const board = boardOf();
  const { open, ask } = await serve(board);
  await ask("");
  expect(followed).not.toHaveBeenCalled();
  const streams = [await open(FOLLOW), await open(FOLLOW)];
  const areClosed = () => followed.mock.calls.map(([, options]) => options?.signal?.aborted);
  expect(areClosed()).toEqual([false]);
  for (const stream of streams) stream.destroy();
  await expect.poll(areClosed).toEqual([true]);
  await open(FOLLOW);
  board.close();
  await expect.poll(areClosed).toEqual([true, true]);
  expect(await ask(READ)).toMatch(/^503 /);
});

test("streams are limited, and end with their connection also while they wait behind another", async () => {
  using followed = vi.spyOn(root, "followTree");
  const board = vi.fn<RequestListener>(boardOf());
  const { open, port } = await serve(board);
  const socket = connect(port, "127.0.0.1");
  socket.write(`GET /${FOLLOW} HTTP/1.1\r\nhost: localhost\r\n${TOKEN_HEADER}: ${TOKEN}\r\n\r\n`.repeat(100));
  await expect.poll(() => board.mock.calls.length).toBe(100);
  const refused = (await open(FOLLOW)).destroy();
  expect(refused.statusCode).toBe(503);
  socket.destroy();
  await expect.poll(() => followed.mock.lastCall?.[1]?.signal?.aborted).toBe(true);
  expect((await open(FOLLOW)).statusCode).toBe(200);
});

test("a sender waits until the browser reads", async () => {
  let sent = 0;
  const { open } = await serve(async (_, response) => {
    const sink = new EventSink(response);
    for (; sent < 24; sent++) await sink.send("x".repeat(1_000_000));
    sink.end();
  });
  const stream = await open("");
  expect(sent).toBeLessThan(24);
  await once(stream.resume(), "end");
  expect(sent).toBe(24);
});

test("a slow browser gets one difference for all that it missed, and hears when the endpoint ends", async () => {
  await using own = createNode({ path: "own", transport: memoryTransport() });
  await own.start();
  using followed = vi.spyOn(own, "followTree");
  const events = new TreeFeed(new Observer(own, { timeoutMs: PATIENCE_MS }).source).events(
    new AbortController().signal,
  );
  expect((await events.next()).value).toMatchObject({ isFirst: true, changed: [{ path: "own", handled: 0 }] });
  const view = (await followed.mock.results[0]?.value) as Awaited<ReturnType<typeof own.followTree>>;
  for (const handled of [1, 2]) {
    own.progress();
    await expect.poll(() => view.rows.get("own")?.handled).toBe(handled);
  }
  expect((await events.next()).value).toHaveProperty("changed", [{ path: "own", handled: 2 }]);
  await own.stop();
  await expect(events.next()).rejects.toThrow("own, through which the dashboard sees the tree, has ended");
});
