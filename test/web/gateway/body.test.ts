/** What the gateway holds of a request's body while it arrives. */
import { expect, test } from "vitest";
import { BodyBuffer } from "../../../src/web/gateway/body.js";
import { census } from "../../support/census.js";

test("a body that arrives byte by byte keeps none of its pieces alive", async () => {
  const pieces = census();
  const text = "grüße ".repeat(100);
  const bytes = Buffer.from(text);
  const body = new BodyBuffer(bytes.length, new Request("http://localhost/"));
  bytes.forEach((byte) => body.add(pieces.note(Uint8Array.of(byte))));
  await expect.poll(pieces.alive).toBe(0);
  expect(body.text()).toBe(text);
});
