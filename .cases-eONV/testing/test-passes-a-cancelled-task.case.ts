// A stub that never answers holds up the date only while its task counts: after the actor has cancelled the task, a day can pass.
import { actorKind, fromTask, operation, task } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { setup } from "xstate";
import { verdict } from "./kit.js";

const DAY = 86_400_000;
const render = task("render", operation<void, void>());
const machine = setup({ actors: { render: fromTask(render) } }).createMachine({
  initial: "rendering",
  states: {
    rendering: { invoke: { src: "render" }, on: { cancel: "trash" } },
    trash: { after: { [DAY]: "gone" } },
    gone: {},
  },
});
const report = actorKind("report", machine);

let started = (): void => {};
const starting = new Promise<void>((resolve) => (started = resolve));
const app = await testApp({
  name: "shop",
  actors: [report],
  tasks: render.handler(() => new Promise(() => started())),
});
await app.actors.of(report).create("r-1");
await starting;
await app.actors.of(report).send("r-1", { type: "cancel" });
const passed = await app.pass(DAY).then(() => "passed", String);
const { value } = (await app.actors.of(report).get("r-1"))!;
verdict(value === "gone", { passed, value });
