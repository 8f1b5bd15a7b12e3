/** A short form loses nothing: each field that it has no place for keeps the long one. */
import { expect, it } from "vitest";
import type { Assignment, TaskEnd, TaskRequest } from "../../../machines/tasks/requests.js";
import {
  fullAssignment,
  fullNotice,
  fullRequest,
  shortAssignment,
  shortNotice,
  shortRequest,
} from "../../../machines/tasks/reading/short-forms.js";

it.each<TaskRequest>([
  { type: "task.complete", token: 7 },
  { type: "task.complete", token: 7, result: null },
  { type: "task.create", task: { id: "one", type: "t" } },
  { type: "task.create", task: { id: "one", type: "t", input: 0 } },
  { type: "task.create", task: { id: "one", type: "t", backoffMs: 0 } },
])("the request %j", (request) => {
  expect(fullRequest(shortRequest(request))).toEqual(request);
});

it.each<Partial<Assignment>>([
  {},
  { input: null },
  { attempt: 2 },
  { cost: 2 },
  { isLarge: true },
  { isOffer: true },
  { meta: {} },
  { queuedMs: 0 },
])("an assignment with %j", (more) => {
  const assignment = { worker: "a", token: 7, id: "one", type: "t", attempt: 1, attemptsMax: 3, createdMs: 5, ...more };
  expect(fullAssignment(shortAssignment(assignment))).toEqual(assignment);
});

it.each<Partial<TaskEnd>>([
  {},
  { result: null },
  { state: "dead" },
  { round: 1 },
  { message: "done" },
  { isLarge: true },
])("an end with %j", (more) => {
  const end: TaskEnd = { type: "task.ended", id: "one", state: "completed", round: 0, message: "", by: "a", ...more };
  expect(fullNotice(shortNotice(end))).toEqual(end);
});
