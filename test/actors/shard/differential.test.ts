/**
 * A durable actor must behave like a plain XState actor. Both run the same random machine and get the same inputs, and
 * the durable one either stays in memory, or moves to a new owner, and so is restored from storage, before every step.
 * The durable one also gets events whose steps fail at their very end, which its invocations must not notice.
 *
 * `FUZZ_RUNS=5000` tries more machines.
 */
import { expect, it, vi } from "vitest";
import { createActor, type InspectionEvent } from "xstate";
import { actorKind } from "../../../src/actors/kind/actor-kind.js";
import { fromRow } from "../../../src/actors/shard/steps/record.js";
import type { StoredActor } from "../../../src/actors/state/state.js";
import { decodeSnapshot } from "../../../src/actors/statechart/snapshot-codec.js";
import { seededRandom } from "../../../src/testing/world/prng.js";
import { TEST_SEED } from "../../support/seed.js";
import { sized } from "../../support/sample.js";
import { EVENTS, randomMachine, World } from "./random-machine.js";
import { Rig } from "./rig.js";

const MACHINES = Number(process.env["FUZZ_RUNS"] ?? sized({ sample: 5, whole: 30 }));
const STEPS = 30;
/** A rare machine loops for ever, which plain XState does not notice. Its comparison ends there. */
const MICROSTEPS_MAX = 20_000;

interface Persisted {
  readonly status: string;
  readonly value?: unknown;
  readonly output?: unknown;
  readonly context?: number | { readonly n: number };
  readonly historyValue?: Readonly<Record<string, readonly { readonly id: string }[]>>;
  readonly children?: Readonly<Record<string, { readonly src: string; readonly snapshot: Persisted }>>;
}

/** What XState's persisted snapshot and the stored one must have in common. */
function essence({ status, value, output, context, historyValue = {}, children = {} }: Persisted): object {
  const own = { status, value, output, n: typeof context === "object" ? context.n : context };
  if (status !== "active") return own;
  return {
    ...own,
    history: Object.entries(historyValue).map(([id, states]) => [id, states.map((state) => state.id).toSorted()]),
    children: Object.entries(children).map(([id, { src, snapshot }]) => [id, src, essence(snapshot)]),
  };
}

/** Runs one machine both ways, and returns the sources of the durable actor's steps. */
async function compare(seed: number, isMoved: boolean): Promise<readonly string[]> {
  const rig = new Rig();
  const [plainWorld, world] = [new World(), new World()];
  let microsteps = 0;
  const isEndless = (): boolean => microsteps > MICROSTEPS_MAX;
  const inspect = ({ type }: InspectionEvent): void => {
    if (type === "@xstate.microstep") microsteps++;
    if (type === "@xstate.microstep" && isEndless()) throw new Error("an endless loop");
  };
  const plain = createActor(randomMachine(seed, plainWorld), { clock: rig.clock, inspect });
  plain.subscribe({ error: () => {} });
  plain.on("*", (event) => plainWorld.log.push(`emits ${JSON.stringify(event)}`));
  const onEmit = (event: unknown): unknown => world.log.push(`emits ${JSON.stringify(event)}`);
  let isFailing = false;
  const index = (): Record<string, never> => {
    if (isFailing) throw new Error("an injected failure");
    return {};
  };
  const kind = actorKind("random", randomMachine(seed, world), { onEmit, index, finishedChildrenMax: 1_000 });
  const random = seededRandom(seed + 1);
  const upTo = (count: number): number => Math.floor(random() * count);
  let shard = await rig.host(kind);
  plain.start();
  await rig.run(shard.create("r", undefined));
  for (let step = 0; step <= STEPS && !isEndless(); step++) {
    const [row] = await (await rig.store(kind)).scan({ limit: 1 });
    const stored = decodeSnapshot(fromRow(row as StoredActor).snapshot).root;
    const where = `seed ${seed}, step ${step}`;
    expect(world.log, where).toEqual(plainWorld.log);
    expect(essence(stored as Persisted), where).toEqual(essence(plain.getPersistedSnapshot() as Persisted));
    if (stored.status !== "active") break;
    if (isMoved) {
      await rig.run(shard.close());
      shard = await rig.host(kind);
    }
    await rig.clock.advance(0);
    // A move stops the invocations and starts them again, and does nothing else.
    expect(
      world.log.slice(plainWorld.log.length).filter((line) => !/ (starts|stops)$/.test(line)),
      where,
    ).toEqual([]);
    world.log.length = plainWorld.log.length = 0;
    if (upTo(3) === 0) {
      isFailing = true;
      const failed = rig.run(shard.send("r", { type: EVENTS[upTo(EVENTS.length)] as string }));
      await expect(failed, where).rejects.toMatchObject({ outcome: "notStarted" });
      isFailing = false;
    }
    const names = plainWorld.names();
    expect([world.names(), world.log], where).toEqual([names, []]);
    expect(world.sights(), where).toEqual(plainWorld.sights());
    const [choice, number, name] = [upTo(4), upTo(100), names[upTo(names.length)]];
    if (choice === 0) await rig.clock.advance(number);
    else if (choice === 1 && name !== undefined) for (const each of [plainWorld, world]) each.act(name, number);
    else {
      const event = { type: EVENTS[number % EVENTS.length] as string };
      plain.send(event);
      const error: unknown = await rig.run(shard.send("r", event)).then(
        () => null,
        (thrown: unknown) => thrown,
      );
      expect(error, where).toEqual(isEndless() ? expect.objectContaining({ code: "ACTOR_ENDLESS_LOOP" }) : null);
    }
    await rig.clock.advance(0);
  }
  shard.abort("the machine is checked");
  plain.stop();
  // Each rig lives until the test ends, and a long run has thousands.
  rig.commits.length = 0;
  return rig.steps.splice(0).map(({ source }) => source);
}

it.for([
  ["although it is restored before every step", true],
  ["while it stays in memory", false],
] as const)("agrees with a plain XState actor on random machines, %s", { timeout: 600_000 }, async ([, isMoved]) => {
  // XState warns of each event for a stopped child.
  using _ = vi.spyOn(console, "warn").mockImplementation(() => {});
  const counts = new Map<string, number>();
  for (let machine = 0; machine < MACHINES; machine++) {
    for (const source of await compare(TEST_SEED * 100_000 + machine, isMoved))
      counts.set(source, (counts.get(source) ?? 0) + 1);
  }
  expect([...counts.keys()].toSorted()).toEqual(["caller", "create", "invocation", "timer"]);
  for (const count of counts.values()) expect(count).toBeGreaterThanOrEqual(MACHINES);
});
