import { AsyncLocalStorage } from "node:async_hooks";
import { expect, it, vi } from "vitest";
import { runDetached } from "../../src/base/async-context.js";
import { userCodeObserver } from "../../src/base/user-code-observer.js";

const user = new AsyncLocalStorage<string>();
const readDetached = (): string | undefined => runDetached(() => user.getStore());

it("hides the caller's value, and gives it back afterwards", () => {
  expect(user.run("ada", () => [readDetached(), user.getStore()])).toEqual([undefined, "ada"]);
});

it("hides a value that detached code has set from a nested call", () => {
  expect(runDetached(() => user.run("ada", readDetached))).toBeUndefined();
});

it("keeps a value of enterWith to the code that has set it", async () => {
  const own = runDetached(async () => {
    user.enterWith("ada");
    await Promise.resolve();
    return user.getStore();
  });
  expect([readDetached(), user.getStore(), await own]).toEqual([undefined, undefined, "ada"]);
});

it("hides the value of the request that first imports the library", async () => {
  vi.resetModules();
  const lazy = await user.run("ada", () => import("../../src/base/async-context.js"));
  const seen = await lazy.runDetached(async () => [
    user.getStore(),
    await Promise.resolve().then(() => user.getStore()),
  ]);
  expect(seen).toEqual([undefined, undefined]);
});

it("keeps the library's own values", () => {
  const observer = { started() {}, failed() {} };
  expect(userCodeObserver.run(observer, () => runDetached(() => userCodeObserver.getStore()))).toBe(observer);
});
