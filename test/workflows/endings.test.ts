/** How often the state is asked for runs whose end or undo is awaited. */
import { expect, it, vi } from "vitest";
import { Endings } from "../../src/workflows/orchestration/endings.js";
import type { RunQuery, StateManager } from "../../src/workflows/state/state-manager.js";

it("reads many failed undos in turns, and every other run in each look", async () => {
  const list = vi.fn(({ ids = [] }: RunQuery) =>
    Promise.resolve(
      ids.map((id) => (id === "open" ? { id, status: "running" } : { id, status: "failed", undo: "failed" })),
    ),
  );
  const endings = new Endings({ list } as unknown as StateManager);
  const waiter = { resolve: vi.fn(), reject: vi.fn() };
  endings.add("open", waiter);
  for (let place = 0; place < 120; place++) endings.add(`undo-${place}`, { ...waiter, awaitsUndo: true });
  for (let looks = 0; looks < 4; looks++) await endings.poll(() => false);
  const asked = list.mock.calls.map(([{ ids = [] }]) => ids);
  expect(asked.map((ids) => [ids[0], ids.length])).toEqual([51, 51, 21, 51].map((length) => ["open", length]));
  expect(new Set(asked.flat())).toEqual(
    new Set(["open", ...Array.from({ length: 120 }, (_, place) => `undo-${place}`)]),
  );
  expect(waiter.resolve).not.toHaveBeenCalled();
});
