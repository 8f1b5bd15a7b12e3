// When stop of a testApp has resolved, none of its code runs later, when a test runner may have torn the test's globals down.
import { createHook } from "node:async_hooks";
import { operation, task } from "fractal-tree/app";
import { testApp } from "fractal-tree/testing";
import { sleep, verdict } from "./kit.js";

const scheduled = new Set<number>();
let isStopped = false;
let late = 0;
createHook({
  init: (id, type) => void (!isStopped && (type === "Immediate" || type === "Timeout") && scheduled.add(id)),
  before: (id) => void (isStopped && scheduled.has(id) && late++),
}).enable();

const greet = task("greet", operation<void, string>());
const app = await testApp({ name: "shop", tasks: greet.handler(() => "hello") });
await (
  await app.tasks.create(greet, undefined)
).result;
await app.stop();
isStopped = true;
await sleep(1_000);
verdict(late === 0, { callbacksAfterStop: late });
