// A test that awaits a run with a sleep of one second gets the result, an error or a warning; it does not hang without a word.
import { testApp } from "fractal-tree/testing";
import { verdict, within } from "./kit.js";

const warnings: string[] = [];
process.on("warning", ({ message }) => warnings.push(message));

const app = await testApp({ name: "shop", workflows: { executors: { greet: () => "hello" } } });
const run = app.workflows.run([
  { id: "moment", sleep: 1_000 },
  { id: "greet", dependencies: ["moment"] },
]);
const outcome = await within(
  20_000,
  run.then(({ status }) => status, String),
);
verdict(outcome !== "late" || warnings.length > 0, { outcome, warnings });
