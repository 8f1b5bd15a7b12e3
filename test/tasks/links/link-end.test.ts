/** How a link reads the lists of a queue. */
import { expect, it } from "vitest";
import { derivedId } from "../../../machines/tasks/links/tables.js";
import type { TaskRequest } from "../../../machines/tasks/requests.js";
import type { BoardLine } from "../../../src/tasks/client/board-line.js";
import { LinkEnd, type QueueClient } from "../../../src/tasks/links/link-end.js";
import { TaskBoard } from "../../machines/tasks/kit.js";
import { SITE as link } from "./kit.js";

it("lists every held copy, although one is released between two pages", async () => {
  const board = new TaskBoard();
  const originals = Array.from({ length: 150 }, (_, at) => ({ id: `${at}`.padEnd(400, "x"), createdMs: 0, round: 0 }));
  for (const original of originals) board.ask("app", { type: "copy.create", link, original, task: { type: "t" } });
  let pages = 0;
  const propose = (request: TaskRequest): Promise<unknown> => {
    const page = board.ask("app", request);
    const [released] = originals.slice(pages++);
    if (released) board.ask("app", { type: "copy.release", link, copy: derivedId(link, released) });
    return Promise.resolve(page);
  };
  const listed = await new LinkEnd({} as QueueClient, link).list({ propose } as BoardLine, { type: "copy.list" });
  expect(pages).toBe(2);
  expect(listed.map(({ id }) => id).toSorted()).toEqual(originals.map(({ id }) => id).toSorted());
});
