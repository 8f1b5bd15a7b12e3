// The coordinator's process. The dispatcher is a child of the root, so runners can join it at a fixed path.
import { startApp, stopOnSignals } from "fractal-tree/app";
import { dispatcher } from "./dispatch.js";
import { pipeline } from "./pipeline.js";

const app = await startApp({
  name: "farm",
  storage: "jetstream",
  nats: process.env["NATS_URL"] ?? "nats://127.0.0.1:4222",
  actors: [pipeline],
  parts: { root: { children: [{ id: "runners", machine: dispatcher }] } },
});
stopOnSignals(app);
console.log("the coordinator is ready");
