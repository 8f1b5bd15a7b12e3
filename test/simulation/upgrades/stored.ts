/** Reads what a run has stored, through the public API of a worker. */
import type { Note } from "./books.js";
import type { Replica } from "./fleet.js";
import { ACCOUNTS, hasOrders, type Request } from "./program.js";

/** Resolves with whether an order has yet to end. */
export async function hasOpenOrders({ app, kinds, program }: Replica): Promise<boolean> {
  return hasOrders(program) && (await app.actors.of(kinds.order).count({ status: "active" })).total > 0;
}

export async function bookStored(replica: Replica): Promise<void> {
  const { app, kinds, books, program } = replica;
  const ledger = await app.actors.of(kinds.ledger).get("main");
  for (const note of (ledger?.context as { notes: Note[] } | undefined)?.notes ?? [])
    books.received("the ledger", note);
  await Promise.all(ACCOUNTS.map((id) => bookAccount(replica, id)));
  await Promise.all(program.requests.map((request) => bookRequest(replica, request)));
}

async function bookAccount({ app, kinds, books, change, program }: Replica, id: string): Promise<void> {
  const view = await app.actors.of(kinds.account).get(id);
  const { marks = [], ...fields } = (view?.context ?? {}) as { marks?: string[] };
  for (const mark of marks) books.count("events-once", `${mark} at its account`);
  for (const [field, value] of Object.entries(fields)) books.set("same-meaning", `the ${field} of ${id}`, value);
  if (change !== "index" || !hasOrders(program)) return;
  const orders = await app.actors.of(kinds.order).list({ index: { of: id } });
  books.set("same-meaning", `the orders that the index finds for ${id}`, orders.length);
}

async function bookRequest({ app, kinds, books }: Replica, { kind, mark }: Request): Promise<void> {
  if (kind === "order") {
    const view = await app.actors.of(kinds.order).get(mark);
    books.set("answered", `the state of ${mark}`, view?.value);
  }
  if (kind !== "review" && kind !== "queuedReview") return;
  const run = await app.workflows.explain(mark).catch(() => null);
  // No release can know what an old value means under a stricter schema, but it must keep the value for an operator.
  const isKept = /"completed"|schema|reject/.test(JSON.stringify(run));
  books.set("same-meaning", `the approval of ${mark}`, isKept ? "kept" : run?.explanation);
}
