/** The model's tools. Each call is a task: any replica may run it, and it is retried if it fails. */
import { setTimeout as sleep } from "node:timers/promises";
import { operation, task } from "fractal-tree/app";
import type { ToolCall } from "./model.js";

export const tool = task("tool", operation<ToolCall & { readonly owner: string }, string>());

/** A handler can run twice, so give a real provider the task's `id` as an idempotency key. */
export const toolHandler = tool.handler(async ({ input: { name, argument }, signal }) => {
  await sleep(600, undefined, { signal });
  return name === "weather"
    ? `It is ${12 + (argument.length % 15)} °C and sunny in ${argument}.`
    : `The email to ${argument} has been sent.`;
});
