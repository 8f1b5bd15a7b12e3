/** An actor and a workflow that record what reaches them through transactions. */
import { assign, createMachine } from "xstate";
import { actorKind } from "../../src/actors.js";
import { type App, type AppOptions, startApp } from "../../src/app.js";

const tillMachine = createMachine({
  types: {} as {
    context: { sales: unknown[] };
    input: Iterable<unknown> | undefined;
    events: { type: "sold"; sale: unknown; note?: string };
  },
  context: ({ input = [] }) => ({ sales: [...input] }),
  on: { sold: { actions: assign({ sales: ({ context, event }) => [...context.sales, event.sale] }) } },
});
export const till = actorKind("till", tillMachine);
export const approval = { name: "approval", steps: [{ id: "approve", signal: "approved" }] };

export function sold(sale: unknown): { readonly type: "sold"; readonly sale: unknown } {
  return { type: "sold", sale };
}

export function startTills(options: Omit<AppOptions, "name">): Promise<App> {
  return startApp({ name: "shop", actors: [till], workflows: { definitions: [approval] }, ...options });
}

/** Waits until the till has counted this sale, and returns all its sales. */
export async function salesUpTo(app: App, id: string, last: unknown): Promise<unknown[]> {
  return (await app.actors.of(till).until(id, ({ context }) => context.sales.includes(last))).context.sales;
}
