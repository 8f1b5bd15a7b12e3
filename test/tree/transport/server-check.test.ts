/** When a server counts as silent, and when it does not. */
import { expect, test } from "vitest";
import { SimulatedClock } from "../../../src/testing/index.js";
import { ServerCheck } from "../../../src/tree/transport/server-check.js";

function asked() {
  const clock = new SimulatedClock();
  const seen: string[] = [];
  const server = { received: 0, answer: (): void => {}, breakOff: (): void => {} };
  const check = new ServerCheck({
    clock,
    ask: () => {
      seen.push("asked");
      return new Promise((resolve, reject) => Object.assign(server, { answer: resolve, breakOff: reject }));
    },
    received: () => server.received,
    silent: () => seen.push("silent"),
    answered: () => seen.push("answered"),
  });
  check.begin();
  return { clock, seen, server, check };
}

test("one that answers is there, and is asked again when there is reason to", async () => {
  const { clock, seen, server, check } = asked();
  check.begin();
  await clock.advance(1_000);
  server.answer();
  await clock.advance(10_000);
  check.begin();
  expect(seen).toEqual(["asked", "answered", "asked"]);
});

test("one that says nothing for two seconds is silent until it answers", async () => {
  const { clock, seen, server } = asked();
  await clock.advance(60_000);
  server.answer();
  await clock.advance(0);
  expect(seen).toEqual(["asked", "silent", "answered"]);
  expect(clock.pending).toBe(0);
});

test("one whose messages still arrive is there, however late its answer", async () => {
  const { clock, seen, server } = asked();
  for (let second = 0; second < 10; second++) {
    server.received++;
    await clock.advance(1_000);
  }
  expect(seen).toEqual(["asked"]);
  await clock.advance(4_000);
  expect(seen).toEqual(["asked", "silent"]);
});

test("a caller whose peers give up early shortens a check in flight", async () => {
  const { clock, seen, check } = asked();
  check.begin(4_000);
  await clock.advance(600);
  expect(seen).toEqual(["asked", "silent"]);
  expect(clock.pending).toBe(0);
});

test("a broken connection and an end say nothing", async () => {
  const broken = asked();
  broken.server.breakOff();
  const ended = asked();
  ended.check.end();
  ended.server.answer();
  for (const { clock, seen } of [broken, ended]) {
    await clock.advance(60_000);
    expect(seen).toEqual(["asked"]);
    expect(clock.pending).toBe(0);
  }
});
