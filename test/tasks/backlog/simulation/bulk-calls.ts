/** A bulk call as a client sends it. It returns how many tasks changed. */
import type { SweepRest } from "../../../../machines/tasks/requests.js";
import type { Outcome } from "../../../../src/coordination/host/host-contract.js";
import type { BulkRequest } from "../../../../src/tasks/client/bulk-order.js";
import { answerIn } from "./model.js";
import type { Roots } from "./roots.js";

type Request = BulkRequest & { readonly limit: number };

export async function bulkById(roots: Roots, request: Request, afterStep = (): void => {}): Promise<number> {
  let rest: SweepRest | null = null;
  let count = 0;
  do {
    const outcome: Outcome = await roots.send({ type: "bulk.select", ...request, rest });
    const page = answerIn<"bulk.selected">(outcome);
    if (!page) throw new Error("the root has rejected a selection");
    afterStep();
    for (let { ids } = page; ids.length > 0;) {
      const apply = {
        type: "bulk.apply",
        ...request,
        ids: ids.slice(0, request.limit),
        untilMs: page.untilMs,
      } as const;
      const applied = answerIn<"bulk.applied">(await roots.send(apply));
      if (!applied) throw new Error("the root has rejected a page of ids");
      count += applied.count;
      ids = ids.slice(applied.handled);
    }
    rest = page.rest;
  } while (rest !== null);
  return count;
}
