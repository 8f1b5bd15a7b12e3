import { expect, test } from "vitest";
import { isLoopback } from "../../src/cli/loopback.js";

test("every spelling of this machine is loopback, and nothing else", () => {
  const own = ["127.0.0.2", "LOCALHOST", "[::1]", "0:0:0:0:0:0:0:1", "::ffff:127.0.0.1"];
  expect([...own, "0.0.0.0", "::", "::ffff:10.0.0.1", "127.example.org"].filter(isLoopback)).toEqual(own);
});
