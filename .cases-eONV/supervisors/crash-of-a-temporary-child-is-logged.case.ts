// When a supervised child crashes and is not restarted, the application's logger gets a warning or an error with the cause.
import { createNode, machineAt } from "fractal-tree";
import { startApp } from "fractal-tree/app";
import { createMachine } from "xstate";
import { sleep, verdict } from "./kit.js";

const connection = createMachine({ on: { frame: { actions: () => JSON.parse("{ not json") } } });
const lines: { level: string; text: string }[] = [];
const at = (level: string) => (fields: { err?: unknown }, text?: string) =>
  void lines.push({ level, text: `${text} ${fields.err ?? ""}` });
const logger = { debug() {}, info: at("info"), warn: at("warn"), error: at("error") };
const app = await startApp({ name: "ev", storage: "memory", failoverMs: 30_000, logger });

const { path } = await app.node.startChild({
  id: "charger",
  restart: "temporary", // a socket cannot be opened again from this side
  start: ({ path, transport }) => createNode({ path, transport, machine: connection }),
});
await machineAt(app.node, path)
  .send({ type: "frame" })
  .catch(() => {});
await sleep(2_000);

const aboutIt = lines.filter(({ text }) => text.includes("JSON"));
verdict(
  aboutIt.some(({ level }) => level !== "info"),
  aboutIt,
);
