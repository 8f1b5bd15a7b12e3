/** What the queue deletes for a site that is closed. */
import { expect, test } from "vitest";
import { SITE_ONLY } from "../../../machines/tasks/limits/fitting.js";
import type { TaskRequest } from "../../../machines/tasks/requests.js";
import { TaskBoard } from "./kit.js";

/** Leaves `count` held copies and withdrawn originals of the site `node.<lease>`. */
function loseSite(board: TaskBoard, lease: string, count: number): void {
  const site = `node.${lease}`;
  const worker = { worker: site, types: ["t"], capabilities: { site, [SITE_ONLY]: true }, link: site };
  board.ask(lease, { type: "link.open", types: ["t"] });
  board.ask(lease, { type: "worker.register", ...worker, slots: count, isPulling: false });
  for (let number = 0; number < count; number++) {
    const id = `${lease}-${number}`.padEnd(400, "x");
    board.ask(lease, { type: "copy.create", original: { id, createdMs: 0, round: 0 }, task: { type: "sale" } });
    board.create(id, { needs: { site } });
    board.ask("boss", { type: "task.cancel", id, reason: "" });
  }
  board.leave(lease);
  board.pass(1);
}

test("deletes a large site's rows in several decisions, and keeps its neighbour's", () => {
  const board = new TaskBoard();
  loseSite(board, "oslo", 300);
  loseSite(board, "rome", 1);
  const request = { type: "site.forget", site: "node.oslo" } as unknown as TaskRequest;
  const answers = Array.from({ length: 4 }, () => board.ask("boss", request));
  expect(answers).toMatchObject([{ value: "partly" }, { value: "partly" }, { value: "done" }, { value: "done" }]);
  for (const table of ["copies node.oslo", "withdrawn node.oslo"]) expect(board.tables.size(table), table).toBe(0);
  for (const table of ["links", "linked", "holds", "copies node.rome", "withdrawn node.rome"])
    expect(board.tables.size(table), table).toBe(1);
});
