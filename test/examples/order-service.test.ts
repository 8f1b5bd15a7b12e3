/** The order service as real processes, through a deploy, a rollback and kill -9. Every effect at a provider is checked. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdir, readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { transform } from "esbuild";
import { Client } from "pg";
import { expect, inject, onTestFailed, onTestFinished, test } from "vitest";
import { listen } from "../../src/operations/dashboard/listen.js";
import { runCli } from "../cli/run-cli.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const EXAMPLE = new URL("../../examples/order-service/", import.meta.url);
const SOURCES = new Map<string, string>();
for (const file of (await readdir(EXAMPLE)).filter((name) => name.endsWith(".ts")))
  SOURCES.set(file, await readFile(new URL(file, EXAMPLE), "utf8"));

type Edit = readonly [from: string, to: string];
const SHORT_TIMER: Edit = ['.sleep("coolOff", DAY,', '.sleep("coolOff", 2_000,'];
/** Keeps the nightly schedule from sending a second report during the test. Berlin is one or two hours ahead of UTC. */
const DISTANT_TICK: Edit = ['cron: "30 2 * * *"', `cron: "30 ${(new Date().getUTCHours() + 12) % 24} * * *"`];
/** The new definition sends the confirmation to another address, so each email shows which version its run had. */
const NEW_STEP: Edit = ['input: variable("email")', 'input: "v2@example.org"'];

/** A release is the example's source with some edits. */
async function release(name: string, ...edits: readonly Edit[]): Promise<string> {
  for (const [from] of edits) expect([...SOURCES.values()].join()).toContain(from);
  const folder = join(inject("programs"), `order-service-${name}`);
  await mkdir(folder);
  for (const [file, original] of SOURCES) {
    const source = edits.reduce((text, [from, to]) => text.replace(from, to), original);
    const { code } = await transform(source, { loader: "ts", target: "node20" });
    await writeFile(join(folder, file.replace(/ts$/, "js")), code);
  }
  return join(folder, "service.js");
}

interface Started {
  readonly child: ChildProcess;
  readonly output: () => string;
}

function start(args: readonly string[], env: NodeJS.ProcessEnv): Started {
  const { NATS_URL: _nats, DATABASE_URL: _database, PROVIDER_URL: _provider, ...inherited } = process.env;
  const child = spawn(process.execPath, args, { env: { ...inherited, ...env }, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text: Buffer) => (output += text.toString()));
  onTestFinished(() => void child.kill("SIGKILL"));
  onTestFailed(() => console.error(`${args.join(" ")}:\n${output.slice(-3_000)}`));
  return { child, output: () => output };
}

async function startService(file: string, env: NodeJS.ProcessEnv = {}) {
  const started = start([file], { ...env, PORT: "0" });
  await expect.poll(() => started.child.exitCode !== null || started.output().includes("dashboard: ")).toBe(true);
  const [, url = ""] = /listens on (\S+)/.exec(started.output()) ?? expect.fail(started.output());
  const send = (method: string, path: string, body?: object): Promise<Response> =>
    fetch(url + path, {
      method,
      ...(body && { headers: { "content-type": "application/json" }, body: JSON.stringify(body) }),
    });
  const explain = async (id: string) =>
    (await (await send("GET", `/orders/${id}`)).json()) as { status: string; explanation: string };
  return { ...started, send, explain };
}

async function stop({ child }: Started, signal: NodeJS.Signals): Promise<number | null> {
  const exited = once(child, "exit");
  child.kill(signal);
  return ((await exited) as [number | null])[0];
}

/** Applies each idempotency key once, as real providers do. The first request with each key for an email fails. */
async function startProvider() {
  const effects = new Map<string, { readonly path: string; readonly body: unknown }>();
  const requests: string[] = [];
  /** The next request to one of these paths takes effect, and is never answered. */
  const hanging = new Set<string>();
  const server = await listen(async (request, response) => {
    const [path, key] = [request.url ?? "", String(request.headers["idempotency-key"])];
    const body = await json(request).catch(() => null);
    if (body === null) return;
    const isFirst = !requests.includes(key);
    requests.push(key);
    const isDown = path === "/emails" && isFirst;
    if (!isDown && !effects.has(key)) effects.set(key, { path, body });
    if (isDown || !hanging.delete(path)) response.writeHead(isDown ? 503 : 200).end();
  });
  onTestFinished(() => server.close());
  const at = (path: string) => [...effects.values()].filter((each) => each.path === path).map(({ body }) => body);
  return { url: server.url, hanging, requests, at };
}

function sorted(values: readonly unknown[]): string[] {
  return values.map((value) => JSON.stringify(value)).toSorted();
}

test("service.ts has fewer than 110 lines", () => {
  expect(SOURCES.get("service.ts")?.trimEnd().split("\n").length).toBeLessThan(110);
});

test("runs without any server", async () => {
  const service = await startService(await release("unchanged"));
  expect((await service.send("POST", "/orders", { id: "a", cents: -1 })).status).toBe(400);
  expect((await service.send("GET", "/orders/a")).status).toBe(404);
  expect((await service.send("POST", "/orders", { id: "a", email: "a@example.org", cents: 500 })).status).toBe(202);
  expect((await service.send("POST", "/orders/a/approve")).status).toBe(200);
  await expect.poll(async () => (await service.explain("a")).explanation).toContain("sleeps until");
  expect((await service.send("POST", "/orders/a/reject")).status).toBe(409);
  expect((await service.send("DELETE", "/orders/a")).status).toBe(200);
  await expect.poll(service.output).toMatch(/\/charges .*cents: 500.*\/refunds .*cents: 500/s);
  expect((await service.send("GET", "/ops")).status).toBe(200);
  expect(await stop(service, "SIGTERM")).toBe(0);
});

test("tracks a parcel, and reports it when it stalls", async () => {
  const service = await startService(await release("stalling", ['[2 * DAY]: "stalled"', '50: "stalled"']));
  const scan = (id: string, type: string) => service.send("POST", "/orders/a/scans", { id, type });
  expect((await scan("1", "scanned")).status).toBe(404);
  await service.send("POST", "/orders", { id: "a", email: "a@example.org", cents: 500 });
  expect((await scan("1", "lost")).status).toBe(400);
  expect(await (await scan("1", "scanned")).json()).toMatchObject({ value: "moving", isDuplicate: false });
  await expect.poll(service.output).toContain("Parcel a is stalled");
  expect(await (await scan("1", "scanned")).json()).toMatchObject({ isDuplicate: true });
  expect(await (await scan("2", "delivered")).json()).toMatchObject({ value: "delivered" });
  expect((await scan("3", "scanned")).status).toBe(409);
});

test("charges, refunds, ships and mails each order once", { timeout: 5 * PATIENCE_MS }, async () => {
  await using nats = await startNatsServer({ jetstream: true });
  await using postgres = await startPostgres(await findPostgres());
  const provider = await startProvider();
  const treeEnv = { NATS_URL: nats.url, FRACTAL_TREE_NAME: "shop" };
  const env = { ...treeEnv, DATABASE_URL: postgres.connectionString, PROVIDER_URL: provider.url };
  const [v1, v2] = [
    await release("v1", SHORT_TIMER, DISTANT_TICK),
    await release("v2", SHORT_TIMER, DISTANT_TICK, NEW_STEP),
  ];
  let service = await startService(v1, env);

  const placed: { id: string; email: string; cents: number; fate: string; to: string }[] = [];
  /** Each request is sent twice, as by a customer who retries. */
  const place = async (phase: string, to?: string): Promise<void> => {
    for (const fate of ["approve", "reject", "cancel"]) {
      const order = { id: `${phase}-${fate}`, email: `${phase}-${fate}@example.org`, cents: 100 + placed.length };
      for (const _ of [1, 2]) expect((await service.send("POST", "/orders", order)).status).toBe(202);
      placed.push({ ...order, fate, to: to ?? order.email });
    }
  };
  const decide = async (phase: string): Promise<void> => {
    for (const fate of ["approve", "reject"])
      expect((await service.send("POST", `/orders/${phase}-${fate}/${fate}`)).status).toBe(200);
    await expect
      .poll(async () => (await service.explain(`${phase}-cancel`)).explanation)
      .toContain("waits for the signal");
    expect((await service.send("DELETE", `/orders/${phase}-cancel`)).status).toBe(200);
  };
  const roll = async (file: string): Promise<void> => {
    const old = service;
    service = await startService(file, env);
    expect(await stop(old, "SIGTERM")).toBe(0);
  };
  /** Kills the only replica, which is also the root, after a provider has acted and before its answer arrives. */
  const crashAt = async (path: string, cause: () => Promise<unknown>): Promise<void> => {
    provider.hanging.add(path);
    await cause();
    await expect.poll(() => provider.hanging.has(path)).toBe(false);
    await stop(service, "SIGKILL");
    service = await startService(v1, env);
  };

  const scan = async (id: string): Promise<unknown> =>
    (await service.send("POST", "/orders/before-approve/scans", { id, type: "scanned" })).json();

  await place("before");
  expect(await scan("depot")).toMatchObject({ value: "moving", isDuplicate: false });
  await roll(v2);
  await place("deployed", "v2@example.org");
  await decide("before");
  await roll(v1);
  expect(await scan("depot")).toMatchObject({ value: "moving", isDuplicate: true });
  await place("rolled-back");
  await decide("deployed");
  await crashAt("/charges", () => place("crashed"));
  await crashAt("/refunds", () => decide("rolled-back"));
  await crashAt("/emails", () => decide("crashed"));
  await runCli(["schedule", "run", "nightly-report", "--timeout-ms", String(PATIENCE_MS)], { env: treeEnv });

  const [shipped, refunded] = [
    placed.filter(({ fate }) => fate === "approve"),
    placed.filter(({ fate }) => fate !== "approve"),
  ];
  const STATUS = { approve: "completed", reject: "failed", cancel: "cancelled" } as Record<string, string>;
  for (const { id, fate } of placed)
    await expect.poll(async () => (await service.explain(id)).status, { interval: 250 }).toBe(STATUS[fate]);
  const emails = [
    ...shipped.map(({ to }) => ({ to, text: "Your order has shipped" })),
    { to: "owner@example.org", text: "12 orders" },
  ];
  await expect.poll(() => sorted(provider.at("/emails"))).toEqual(sorted(emails));
  expect(sorted(provider.at("/charges"))).toEqual(sorted(placed.map(({ id, cents }) => ({ order: id, cents }))));
  expect(sorted(provider.at("/refunds"))).toEqual(sorted(refunded.map(({ id, cents }) => ({ order: id, cents }))));
  expect(sorted(provider.at("/parcels"))).toEqual(sorted(shipped.map(({ id }) => ({ order: id }))));

  const sql = new Client(postgres.connectionString);
  await sql.connect();
  const { rows } = await sql.query("select id, email, cents from orders");
  await sql.end();
  expect(sorted(rows)).toEqual(sorted(placed.map(({ id, email, cents }) => ({ id, email, cents }))));
  expect(await stop(service, "SIGTERM")).toBe(0);
});
