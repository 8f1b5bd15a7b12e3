/** What the library assumes of Node.js, V8 and cross-spawn beyond their documentation. */
import { AsyncLocalStorage, AsyncResource, executionAsyncResource } from "node:async_hooks";
import { execFileSync } from "node:child_process";
import { Socket } from "node:net";
import { TLSSocket } from "node:tls";
import crossSpawn from "cross-spawn";
import { expect, it, vi } from "vitest";
import { runInRootContext } from "../../src/base/async-context.js";
import { functionsAwaiting, functionsOnStack } from "../../src/base/async/async-stack.js";

it("a resource keeps the values of storages under kResourceStore or context_frame", async () => {
  const user = new AsyncLocalStorage<string>();
  vi.resetModules();
  const lazy = await user.run("ada", () => import("../../src/base/async-context.js"));
  expect(lazy.runInRootContext(() => user.getStore())).toBeUndefined();
});

it("a TLS socket has the socket that it wraps as _parent", () => {
  const tcp = new Socket();
  const tls = new TLSSocket(tcp);
  expect(Reflect.get(tls, "_parent")).toBe(tcp);
  tls.destroy();
});

it("an object that inherits from an AsyncResource works as one", () => {
  expect(Object.getPrototypeOf(runInRootContext(executionAsyncResource))).toBeInstanceOf(AsyncResource);
});

it("a stack trace names the functions that await the running one", async () => {
  async function inner(): Promise<unknown> {
    await Promise.resolve();
    return functionsOnStack();
  }
  async function outer(): Promise<unknown> {
    return await inner();
  }
  expect(await outer()).toContain("outer");
});

it("a stack trace follows a resolve function to the waiters of its promise", async () => {
  let names: Promise<unknown> | undefined;
  async function waiter(): Promise<void> {
    await new Promise((resolve) => {
      names = functionsAwaiting(resolve);
    });
  }
  void waiter();
  expect(await names).toContain("waiter");
});

it("a piped standard stream has _handle.setBlocking", () => {
  const script = "[process.stdout, process.stderr].map((stream) => typeof stream._handle.setBlocking).join()";
  expect(execFileSync(process.execPath, ["-p", script], { encoding: "utf8" }).trim()).toBe("function,function");
});

it("a piped standard stream has _handle.writeQueueSize and writableBuffer", () => {
  const script = "[process.stdout._handle.writeQueueSize, Array.isArray(process.stdout.writableBuffer)].join()";
  expect(execFileSync(process.execPath, ["-p", script], { encoding: "utf8" }).trim()).toBe("0,true");
});

it("cross-spawn has _parse, whose result has a file", () => {
  const parse = Reflect.get(crossSpawn, "_parse") as (command: string, args: string[], options: object) => object;
  const parsed = parse(process.execPath, ["-v"], {});
  expect(parsed).toMatchObject({ command: process.execPath, args: ["-v"], options: {} });
  expect(parsed).toHaveProperty("file");
});
