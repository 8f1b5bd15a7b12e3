/** The machine and the loads that live actors and their peers share. */
import { assign, setup } from "xstate";

export const IN_FLIGHT = 100;
export const BEAT = { type: "beat" } as const;

export const connection = setup({
  types: { input: {} as { place: string }, context: {} as { place: string; beats: number }, events: {} as typeof BEAT },
}).createMachine({
  context: ({ input }) => ({ place: input.place, beats: 0 }),
  initial: "online",
  states: {
    online: {
      on: { beat: { actions: assign({ beats: ({ context }) => context.beats + 1 }) } },
      after: { 3_600_000: "silent" },
    },
    silent: { type: "final" },
  },
});

/** The ids with the numbers `from` to `from + count - 1`. */
export interface IdRange {
  readonly from: number;
  readonly count: number;
}

export function idsIn({ from, count }: IdRange): string[] {
  return Array.from({ length: count }, (_, n) => `device-${from + n}`);
}

/** The CPU time of this process so far. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Keeps one call in flight for each id, and returns the answers a second. */
export async function rateOf(
  ids: readonly string[],
  forMs: number,
  call: (id: string) => Promise<unknown>,
): Promise<number> {
  const startedMs = performance.now();
  let answers = 0;
  async function repeat(id: string): Promise<void> {
    do {
      await call(id);
      answers++;
    } while (performance.now() < startedMs + forMs);
  }
  await Promise.all(ids.map(repeat));
  return (answers * 1_000) / (performance.now() - startedMs);
}
