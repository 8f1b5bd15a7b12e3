/** Written out, these values would take more memory than any machine has. */
import { expect, it, onTestFinished } from "vitest";
import { createNode, memoryLog, memoryTransport } from "../../../src/index.js";
import { decodePayload, encodePayload } from "../../../src/tree/protocol/payloads/payload.js";
import { hosting, stores, workstreams } from "../../../src/services.js";

const TOO_LARGE = { code: "UNSUPPORTED_PAYLOAD", message: expect.stringContaining("refers to many times") };

function doubled(leaf: unknown, levels: number, pair = (part: unknown): unknown => [part, part]): unknown {
  return Array.from({ length: levels }).reduce((part) => pair(part), leaf);
}

it.each([
  ["lists", doubled([], 60)],
  ["objects", doubled(null, 60, (part) => ({ a: part, b: part }))],
  ["a string", Array(100_000).fill("x".repeat(1_000_000))],
  ["bytes", doubled(new Uint8Array(1_000_000), 17)],
])("rejects a payload that repeats %s, and encodes the next one", (_, value) => {
  expect(() => encodePayload(value, "input")).toThrow(expect.objectContaining(TOO_LARGE));
  expect(decodePayload(encodePayload([1], "input"), "input")).toEqual([1]);
});

it("encodes a large payload whose repeated parts fit a message", () => {
  const value = doubled({ text: "x".repeat(100_000) }, 5);
  expect(decodePayload(encodePayload(value, "input"), "input")).toEqual(value);
});

it("rejects such a value in a call, the store and a workstream", async () => {
  const node = createNode({ path: "shop", transport: memoryTransport(), ...hosting(memoryLog()) });
  await node.start();
  onTestFinished(() => node.stop());
  const value = doubled([], 60);
  await expect(node.call("shop", "echo", value)).rejects.toMatchObject(TOO_LARGE);
  await expect(stores(node).put("key", value)).rejects.toMatchObject(TOO_LARGE);
  await expect(stores(node).transaction({ compare: [{ key: "key", value }] })).rejects.toMatchObject(TOO_LARGE);
  await expect(workstreams(node).open("g", { streams: [{ id: "a", input: value }] })).rejects.toMatchObject(TOO_LARGE);
});
