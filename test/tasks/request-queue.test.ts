/** Which requests the end of an attempt overtakes. */
import { expect, test } from "vitest";
import type { TaskRequest } from "../../machines/tasks/requests.js";
import { RequestQueue } from "../../src/tasks/client/request-queue.js";

const CREATION: TaskRequest = { type: "task.create", task: { id: "x", type: "t" } };

/** In a script, `c…` creates, `e…` ends an attempt that began at the latest `start`, and `p…` reports progress. */
function sentOrderOf(script: string): string {
  const queue = new RequestQueue<{ readonly name: string; readonly request: TaskRequest }>();
  let startPosition = 0;
  for (const name of script.split(" ")) {
    if (name === "start") startPosition = queue.position;
    else if (name.startsWith("c")) queue.add({ name, request: CREATION });
    else if (name.startsWith("e")) queue.add({ name, request: { type: "task.complete", token: 1 } }, startPosition);
    else queue.add({ name, request: { type: "task.progress", token: 1, progress: 1 } });
  }
  const sent: string[] = [];
  for (let item = queue.shift(); item !== undefined; item = queue.shift()) sent.push(item.name);
  return sent.join(" ");
}

test.for([
  ["ends take turns with earlier creations", "c1 c2 c3 start e1 e2", "e1 c1 e2 c2 c3"],
  ["an end follows a creation that its handler may have made", "c1 start c2 e1", "c1 c2 e1"],
  ["an end that must wait holds up no other", "c1 start c2 e1 start e2", "e2 c1 c2 e1"],
  ["an end follows any other request", "c1 p1 c2 c3 start e1", "c1 p1 e1 c2 c3"],
  ["only ends overtake", "start e1 e2 c1 start e3 e4 p1", "e1 e2 c1 e3 e4 p1"],
] as const)("%s", ([, script, sent]) => {
  expect(sentOrderOf(script)).toBe(sent);
});
