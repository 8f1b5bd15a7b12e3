/** How often the state is asked for runs whose end or undo is awaited. */
import { expect, it, vi } from "vitest";
import { Endings } from "../../src/workflows/orchestration/endings.js";
import type { EndingFilter, RunQuery, StateManager } from "../../src/workflows/state/state-manager.js";

// Above 100 runs, a poll asks the filter.
it.for([
  { count: 80, lengths: [51, 31, 51, 31] },
  { count: 120, lengths: [51, 51, 51, 51] },
])("reads $count failed undos in turns, and every other run in each look", async ({ count, lengths }) => {
  const list = vi.fn(({ ids = [] }: RunQuery) =>
    Promise.resolve(
      ids.map((id) => (id === "open" ? { id, status: "running" } : { id, status: "failed", undo: "failed" })),
    ),
  );
  const endingFilter = (): EndingFilter => ({ next: () => Promise.resolve(null) });
  const endings = new Endings({ list, endingFilter } as unknown as StateManager);
  const waiter = { resolve: vi.fn(), reject: vi.fn() };
  endings.add("open", waiter);
  for (let place = 0; place < count; place++) endings.add(`undo-${place}`, { ...waiter, awaitsUndo: true });
  for (let looks = 0; looks < 4; looks++) await endings.poll(() => false);
  const asked = list.mock.calls.map(([{ ids = [] }]) => ids);
  expect(asked.map((ids) => [ids[0], ids.length])).toEqual(lengths.map((length) => ["open", length]));
  expect(new Set(asked.flat())).toEqual(
    new Set(["open", ...Array.from({ length: count }, (_, place) => `undo-${place}`)]),
  );
  expect(waiter.resolve).not.toHaveBeenCalled();
});
