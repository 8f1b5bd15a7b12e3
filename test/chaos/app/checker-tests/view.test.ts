/** The view may lag behind the API, but only for its two seconds. */
import { expect, it } from "vitest";
import { storedTask } from "./made-up-history.js";
import { lastingDifferences } from "../view.js";

const row = (state: string) => ({ id: "t", state, attempts: 0, result: null });
const reading = (...view: ReturnType<typeof row>[]) => ({ view, tasks: { t: storedTask("completed") } });

it.each([
  { first: [row("running")], later: [row("completed")], found: [] },
  { first: [row("running")], later: [row("running")], found: [expect.stringContaining('t is {"state":"running"')] },
  { first: [], later: [], found: ["t is missing in the view"] },
  { first: [], later: [row("completed"), row("completed")], found: ["t is twice in the view"] },
])("finds $found in a view that shows $first and then $later", async ({ first, later, found }) => {
  expect(await lastingDifferences(reading(...first), async () => reading(...later))).toEqual(found);
});
