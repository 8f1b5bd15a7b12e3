// Fake timers that are installed after the import do not affect testApp, also if they replace queueMicrotask, as Jest's do by default.
import { actorKind } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { verdict, within } from "./kit.js";

const DAY = 86_400_000;
const order = actorKind(
  "order",
  createMachine({ initial: "unpaid", states: { unpaid: { after: { [DAY]: "expired" } }, expired: {} } }),
);

// A fake keeps the callbacks until the test advances its clock, which this test never does.
const kept: unknown[] = [];
const { queueMicrotask: real } = globalThis;
globalThis.queueMicrotask = (callback) => void kept.push(callback);

let reached = "testApp";
async function test() {
  const app = await testApp({ name: "shop", actors: [order] });
  reached = "create";
  await app.actors.of(order).create("o-1");
  reached = "pass";
  await app.pass(DAY);
  return (await app.actors.of(order).get("o-1"))?.value;
}

const value = await within(15_000, test());
globalThis.queueMicrotask = real;
verdict(value === "expired", { value, reached, kept: kept.length });
