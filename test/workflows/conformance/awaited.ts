/** What the poll for the ends of many awaited runs reads, and what it notices. */
import { expect, it, vi } from "vitest";
import { Endings } from "../../../src/workflows/orchestration/endings.js";
import { type OpenBackend, openStage } from "./stage.js";

const APPROVAL = [{ id: "approve", signal: "approval" }];

/** Awaits 120 runs that wait for a signal, and polls only when the test says so. */
export async function awaitMany(open: OpenBackend) {
  const stage = await openStage(open);
  const { flows, stateOf, join } = stage;
  const ids = await Promise.all(Array.from({ length: 120 }, () => flows.start(APPROVAL)));
  const state = stateOf(await join("web"));
  const filter = state.endingFilter?.();
  if (filter === undefined) throw new Error("the state has no filter");
  vi.spyOn(state, "endingFilter").mockReturnValue(filter);
  const list = vi.spyOn(state, "list");
  const endings = new Endings(state);
  const told: string[] = [];
  const wait = (id: string): void => {
    const tell = (outcome: unknown): void => {
      told.push(`${ids.indexOf(id)} ${String(outcome)}`);
      forget();
    };
    const forget = endings.add(id, {
      resolve: ({ status }) => tell(status),
      reject: (error) => tell((error as { code: string }).code),
    });
  };
  /** Returns how many runs it has read, and which waiters it has told. */
  const poll = async (isOwned: (id: string) => boolean = () => false) => {
    list.mockClear();
    await endings.poll(isOwned);
    return { read: list.mock.calls.flatMap(([query]) => query.ids ?? []).length, told: told.splice(0) };
  };
  const end = async (place: number): Promise<string> => {
    const id = ids[place] as string;
    await flows.signal(id, "approval", null);
    await flows.result(id);
    return id;
  };
  for (const id of ids) wait(id);
  await expect.poll(poll).toEqual({ read: 0, told: [] });
  return { ...stage, ids, filter, list, wait, poll, end };
}

export function testAwaited(open: OpenBackend): void {
  it("reads none of many awaited runs until one has ended or is deleted", async () => {
    const { flows, poll, end } = await awaitMany(open);
    await end(7);
    expect(await poll()).toMatchObject({ told: ["7 completed"] });
    await flows.delete(await end(119));
    expect(await poll()).toEqual({ read: 1, told: ["119 WORKFLOW_NOT_FOUND"] });
    expect(await poll()).toEqual({ read: 0, told: [] });
  });

  it("tells a new waiter of an end that an earlier poll has passed", async () => {
    const { wait, poll, end } = await awaitMany(open);
    const id = await end(3);
    await poll();
    wait(id);
    expect(await poll()).toEqual({ read: 1, told: ["3 completed"] });
  });

  it("notices the end of a run that this process took for its own at the time", async () => {
    const { poll, end } = await awaitMany(open);
    const id = await end(3);
    expect((await poll((each) => each === id)).told).toEqual([]);
    expect((await poll()).told).toEqual(["3 completed"]);
  });

  it("reports a failed read of an awaited run, and repeats it", async () => {
    const { list, poll, end } = await awaitMany(open);
    await end(3);
    list.mockRejectedValueOnce(new Error("outage"));
    await expect(poll()).rejects.toThrow("outage");
    expect((await poll()).told).toEqual(["3 completed"]);
  });

  it("reports a failed filter, and notices an end in the same poll", async () => {
    const { filter, list, poll, end } = await awaitMany(open);
    await end(3);
    vi.spyOn(filter, "next").mockRejectedValueOnce(new Error("outage"));
    await expect(poll()).rejects.toThrow("outage");
    expect(list.mock.calls[0]?.[0].ids).toHaveLength(120);
    expect(await poll()).toEqual({ read: 0, told: ["3 completed"] });
  });
}
