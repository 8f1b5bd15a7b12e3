/** One list of secrets, thrown by each kind of handler, against each output. */
import { inspect } from "node:util";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { fromPromise, setup } from "xstate";
import { actorKind, type App, startApp } from "../../src/app.js";
import { redactSecrets } from "../../src/base/secrets.js";
import { dashboard } from "../../src/dashboard.js";
import { createNode, memoryTransport } from "../../src/index.js";
import { openTelemetryTraces } from "../../src/opentelemetry.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { workstreams } from "../../src/services.js";
import { workSteps } from "../../src/workflows.js";
import { reusingCli } from "./run-cli.js";
import { eventually } from "../support/eventually.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, type Postgres, startPostgres } from "../support/servers/postgres.js";
import { errorWithSecrets, HARMLESS_TEXTS, SECRET, SECRET_FIELDS, SECRET_TEXTS } from "../support/secret-samples.js";

const runCli = reusingCli();
const FEED = "https://shop.example/feed?key=spring";
const ORDER = { kind: "order", id: "o" };

const fails = (kind: string) => (): Promise<never> => Promise.reject(errorWithSecrets(`${kind}-broke`));
const machine = setup({ actors: { pay: fromPromise(fails("actor")) } }).createMachine({ invoke: { src: "pay" } });
const order = actorKind("order", machine, { history: {}, retry: { maxAttempts: 1 } });

/** Lists each secret in the output, and each kind of handler whose error is missing from it. */
function faultsIn(output: string, ...kinds: readonly string[]): readonly string[] {
  const missing = kinds.filter((kind) => !output.includes(`${kind}-broke`)).map((kind) => `no error of the ${kind}`);
  return [...missing, ...(output.match(new RegExp(`.{0,60}${SECRET}`, "g")) ?? [])];
}

test.each(SECRET_TEXTS)("hides %j, and a second pass changes nothing", (text) => {
  const hidden = redactSecrets(text);
  expect(hidden).not.toContain(SECRET);
  expect(redactSecrets(hidden)).toBe(hidden);
});

test.each(HARMLESS_TEXTS)("keeps %j", (text) => {
  expect(redactSecrets(text)).toBe(text);
});

describe("errors that quote secrets", () => {
  const lines: unknown[] = [];
  const note = (...line: readonly unknown[]): void => void lines.push(line);
  const logger = { debug: note, info: note, warn: note, error: note };
  const exporter = new InMemorySpanExporter();
  let server: Postgres;
  let storage: string;
  let app: App;
  let site: Awaited<ReturnType<ReturnType<typeof dashboard>["listen"]>>;

  async function read(name: string, params: object): Promise<string> {
    const response = await fetch(`${site.url}?read=${name}&params=${encodeURIComponent(JSON.stringify(params))}`);
    expect(response.status).toBe(200);
    return response.text();
  }

  async function printed(args: readonly string[], code = 0): Promise<string> {
    const env = { FRACTAL_TREE_STORAGE: storage, NATS_URL: "" };
    const { stdout, stderr } = await runCli([...args, "--timeout-ms", String(PATIENCE_MS)], { env, code });
    return stdout + stderr;
  }

  async function failEachHandler(): Promise<void> {
    await workstreams(app.node).work({ stream: fails("workstream") });
    await workSteps(app.node, { remote: fails("remote") }, { capabilities: ["gpu"] });
    await app.actors.of(order).create("o");
    const task = await app.tasks.create({ type: "sync", id: "t", retry: { maxAttempts: 1 } });
    const group = await workstreams(app.node).open("g", { streams: [{ id: "stream" }], retriesMax: 0 });
    await app.workflows.start([{ id: "step" }, { id: "remote", needs: ["gpu"] }], { id: "r" });
    await Promise.allSettled([task.result, group.converge(), app.workflows.result("r")]);
    await eventually(async () => expect((await app.actors.of(order).explain("o")).status).toBe("paused"));
  }

  beforeAll(async () => {
    server = await startPostgres(await findPostgres());
    storage = server.connectionString;
    const tracerProvider = new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
    app = await startApp({
      name: "shop",
      storage,
      logger,
      telemetry: openTelemetryTraces({ tracerProvider }),
      actors: [order],
      tasks: { sync: fails("task"), feed: () => FEED },
      workflows: { executors: { step: fails("step") } },
      failoverMs: 60_000,
      children: [
        {
          id: "crm",
          start: ({ path, transport }) => createNode({ path, transport, commands: { ask: fails("call") } }),
        },
      ],
    });
    site = await dashboard(app.node, {
      authorize: () => ({ who: "support" }),
      payloads: true,
      allowActions: ["node.command"],
    }).listen();
    await failEachHandler();
  }, 2 * PATIENCE_MS);

  afterAll(async () => {
    await site.close();
    await app.stop();
    await server[Symbol.asyncDispose]();
  });

  // A workstream has no log line or span of its own.
  test("lose them in the log", () => {
    expect(faultsIn(inspect(lines, { depth: null, maxArrayLength: null }), "task", "step", "actor")).toEqual([]);
  });

  test("lose them in spans", () => {
    const spans = exporter
      .getFinishedSpans()
      .map(({ name, status, events, attributes }) => [name, status, events, attributes]);
    expect(faultsIn(JSON.stringify(spans), "task", "step", "actor")).toEqual([]);
  });

  test("lose their secret fields when they are stored", async () => {
    const details = Object.fromEntries(Object.keys(SECRET_FIELDS).map((name) => [name, "[redacted]"]));
    const { steps } = await app.workflows.get("r");
    expect((await app.tasks.explain("t")).failures).toMatchObject([{ details }]);
    expect(steps).toMatchObject({ step: { error: { details } }, remote: { error: { details } } });
    expect((await app.actors.of(order).explain("o")).pause?.error).not.toHaveProperty("details");
  });

  test.each<[string, object, string[]]>([
    ["task", { id: "t" }, ["task"]],
    ["run", { id: "r" }, ["step", "remote"]],
    ["actor", ORDER, ["actor"]],
    ["group", { id: "g" }, ["workstream"]],
    ["explain", { kind: "run", id: "r" }, ["step"]],
    ["actorHistory", ORDER, []],
    ["actors", { kind: "order" }, []],
    ["tasks", {}, []],
    ["runs", {}, []],
    ["groups", {}, []],
    ["attention", {}, []],
    ["incidents", {}, []],
  ])("lose them in the dashboard's reading %s", async (name, params, kinds) => {
    expect(faultsIn(await read(name, params), ...kinds)).toEqual([]);
  });

  test("lose them in the result of a step's task", async () => {
    const [task] = await app.tasks.list({ type: "step:remote" });
    expect(faultsIn(await read("task", { id: task?.id }), "remote")).toEqual([]);
    expect(faultsIn(await printed(["explain", "task", task?.id ?? "", "--json"]))).toEqual([]);
  });

  test("lose them in the answer to a call from the dashboard or the command line", async () => {
    const body = JSON.stringify({ path: `${app.node.path}.crm`, name: "ask" });
    const response = await fetch(`${site.url}?act=node.command`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body,
    });
    expect(faultsIn(await response.text(), "call")).toEqual([]);
    expect(faultsIn(await printed(["call", `${app.node.path}.crm`, "ask", "--json"], 1), "call")).toEqual([]);
  });

  test.each([
    ["task", ["task", "t"]],
    ["step", ["run", "r"]],
    ["actor", ["actor", "order", "o"]],
    ["workstream", ["group", "g"]],
  ])("lose them when the command line explains a failed %s", async (kind, words) => {
    expect(faultsIn(await printed(["explain", ...words]), kind)).toEqual([]);
    expect(faultsIn(await printed(["explain", ...words, "--json"]), kind)).toEqual([]);
  });

  test("lose them in the dashboard's stream and in a node's health", async () => {
    await using node = createNode({ path: "lab", transport: memoryTransport(), logger });
    await node.start();
    node.fail(errorWithSecrets("node-broke").message);
    expect(faultsIn(node.health.why, "node")).toEqual([]);
    await using lab = await dashboard(node, { authorize: () => ({ who: "support" }) }).listen();
    const { body } = await fetch(`${lab.url}?follow`);
    let streamed = "";
    for await (const text of body?.pipeThrough(new TextDecoderStream()) ?? []) {
      streamed += text;
      if (/node-broke.*\n\n/.test(streamed)) break;
    }
    expect(faultsIn(streamed, "node")).toEqual([]);
  });

  test("leave an id usable in the dashboard, and a result exact for scripts", async () => {
    await (
      await app.tasks.create({ type: "feed", id: FEED })
    ).result;
    expect(JSON.parse(await read("tasks", { type: "feed" }))).toMatchObject({ items: [{ id: FEED }] });
    const observer = new Observer(app.node, { isForScripts: true });
    expect(await observer.read("task", { id: FEED }, { payloads: true })).toMatchObject({ result: { value: FEED } });
  });
});
