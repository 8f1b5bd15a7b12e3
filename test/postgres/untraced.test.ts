/** The library's own statements under a tracer that patches `pg`. `tracers.test.ts` runs the vendors' whole SDKs. */
import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { trace } from "@opentelemetry/api";
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { Client, Pool } from "pg";
import { expect, onTestFinished, test } from "vitest";
import { startApp } from "../../src/app.js";
import { untraced } from "../../src/base/untraced.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const exporter = new InMemorySpanExporter();
new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
const tracer = trace.getTracer("pg");

function beforeEachCall(owner: object, method: string, listener: (name: string) => void): void {
  const original = Reflect.get(owner, method) as (...args: unknown[]) => unknown;
  Reflect.set(owner, method, function (this: unknown, ...args: unknown[]): unknown {
    listener(typeof args[0] === "string" ? args[0] : method);
    return original.apply(this, args);
  });
  onTestFinished(() => void Reflect.set(owner, method, original));
}

test("only the user's statements make spans or see the request that has started the application", async () => {
  await using postgres = await startPostgres(await findPostgres());
  const requests = new AsyncLocalStorage<true>();
  const inRequest: string[] = [];
  const record = (name: string): void => {
    tracer.startSpan(name).end();
    if (requests.getStore()) inRequest.push(name);
  };
  beforeEachCall(Client.prototype, "query", record);
  beforeEachCall(Pool.prototype, "connect", record);
  await requests.run(true, async () => {
    await using app = await startApp({
      name: "shop",
      storage: postgres.connectionString,
      logger: "silent",
      workflows: { executors: { count: ({ write }) => write({ text: "select 42" }) } },
    });
    await app.workflows.run([{ id: "count" }]);
  });
  expect(exporter.getFinishedSpans().map(({ name }) => name)).toEqual(["select 42"]);
  expect(inRequest.filter((name) => name !== "select 42")).toEqual([]);
});

test("a resource that untraced work has opened suppresses no spans afterwards", async () => {
  const isRecorded = (): boolean => tracer.startSpan("query").isRecording();
  const socket = await untraced(async () => {
    await Promise.resolve();
    expect(isRecorded()).toBe(false);
    return tracer.startActiveSpan("connect", () => new AsyncResource("socket"));
  });
  expect(socket.runInAsyncScope(isRecorded)).toBe(true);
});
