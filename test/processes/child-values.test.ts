/** What a thread or process is given arrives whole, or is rejected with the name of its field. */
import { createHash, createSecretKey, subtle } from "node:crypto";
import { BlockList } from "node:net";
import { expect, it } from "vitest";
import { childProcess, memoryTransport, type StartContext, workerThread } from "../../src/index.js";

const PROGRAM = new URL("file:///never-started.mjs");

class Money {
  readonly cents = 5;
}

class Vault {
  readonly #key = "secret";
  open(): string {
    return this.#key;
  }
}

const FOR_THREADS = Object.entries({
  KeyObject: createSecretKey(Buffer.alloc(32)),
  CryptoKey: await subtle.generateKey({ name: "HMAC", hash: "SHA-256" }, false, ["sign"]),
  Blob: new Blob(["a"]),
  BlockList: new BlockList(),
  SharedArrayBuffer: new SharedArrayBuffer(4),
});
const FOR_NEITHER = Object.entries({
  URL: new URL("https://shop.example/"),
  URLSearchParams: new URLSearchParams("a=1"),
  Headers: new Headers({ a: "1" }),
  AbortSignal: new AbortController().signal,
  Hash: createHash("sha256"),
  Vault: new Vault(),
});

it.each(FOR_THREADS)("takes a %s for a thread, and rejects it for a process", (name, value) => {
  expect(() => workerThread(PROGRAM, { data: { keys: [value] } })).not.toThrow();
  expect(() => childProcess(PROGRAM, { data: { keys: [value] } })).toThrow(`data.keys[0] is an instance of ${name}`);
});

it.each(FOR_NEITHER)("rejects a %s in data and in args", async (name, value) => {
  for (const starterOf of [workerThread, childProcess]) {
    expect(() => starterOf(PROGRAM, { data: { value } })).toThrow(`data.value is an instance of ${name}`);
    const context = { signal: new AbortController().signal, transport: memoryTransport(), args: new Set([value]) };
    await expect(starterOf(PROGRAM).start(context as unknown as StartContext)).rejects.toThrow("args[0] is an");
  }
});

it.each([workerThread, childProcess])("takes whatever a structured clone keeps", (starterOf) => {
  const data: unknown[] = [new Date(), /a/, new Map([[1, 2n]]), new ArrayBuffer(1), Buffer.alloc(1), new Money()];
  data.push(data, new Error("no"), Object.assign([], { [2 ** 32 - 2]: 1 }));
  expect(() => starterOf(PROGRAM, { data })).not.toThrow();
});

it.each([workerThread, childProcess])("rejects very deep data", (starterOf) => {
  const data: unknown = JSON.parse("[".repeat(100_000) + "]".repeat(100_000));
  expect(() => starterOf(PROGRAM, { data })).toThrow("data is nested deeper than 1000 levels");
});
