// In a testApp, pass fires the timers of a machine that the replica supervises, as it fires those of a durable actor.
import { machineAt } from "fractal-tree";
import { actorKind } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { createMachine } from "xstate";
import { verdict } from "./kit.js";

const connection = createMachine({
  initial: "online",
  states: { online: { after: { 120_000: "degraded" } }, degraded: {} },
});
const kind = actorKind("connection", connection);
const app = await testApp({ name: "ev", actors: [kind] });
await app.actors.of(kind).create("c-1");
const { path } = await app.node.startChild({ id: "c-1", machine: connection });

await app.pass(3_600_000);

const durable = (await app.actors.of(kind).get("c-1"))?.value;
const supervised = (await machineAt(app.node, path).get()).value;
verdict(supervised === "degraded", { durable, supervised });
