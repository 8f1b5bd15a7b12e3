/** Seeded values go every way into storage and back. Each returns equal, or is rejected with its field's name. */
import { describe, expect, it } from "vitest";
import { assign, createMachine } from "xstate";
import { actorKind, type App, type AppOptions, operation, startApp, task } from "../../src/app.js";
import { seededRandom } from "../../src/testing/world/prng.js";
import { resultOf, variable } from "../../src/workflows.js";
import { sized } from "../support/sample.js";
import { shopOn } from "./storages.js";

const SEEDS = Number(process.env["FUZZ_RUNS"] ?? sized({ sample: 5, whole: 30 }));

const LEAVES: readonly (() => unknown)[] = [
  () => Buffer.from("hi"),
  () => Buffer.alloc(0),
  () => Buffer.alloc(300, 7),
  () => new Uint8Array([1, 2]),
  () => new Date(1_800_000_000_123),
  () => new Date(-5_000),
  () => 2n ** 60n,
  () => -1.5,
  () => 2 ** 53,
  () => null,
  () => true,
  () => "",
  () => "nul \0 and \uFFFF",
  () => "🦁 Lions",
  () => "cut 🦁".slice(0, 5),
  () => "aGk= ",
];
const KEYS = ["a", "$types", "fractal$", "toJSON", "type", "🦁".slice(0, 1)];
const UNSTORABLE = [new Map(), new Set(), Number.NaN, () => {}, new URL("https://example.com"), 2n ** 70n];

function randomValue(random: () => number, depth = 0): unknown {
  const pick = <Item>(items: readonly Item[]): Item => items[Math.floor(random() * items.length)] as Item;
  const choice = depth < 3 ? random() : 1;
  const parts = (): unknown[] => Array.from({ length: pick([0, 2, 4]) }, () => randomValue(random, depth + 1));
  if (choice < 0.3) return parts();
  return choice < 0.6 ? Object.fromEntries(parts().map((part) => [pick(KEYS), part])) : pick(LEAVES)();
}

/** A text that tells apart all that a program can. Half of a surrogate pair counts as U+FFFD. */
function described(value: unknown): string {
  if (value instanceof Uint8Array) return `${value.constructor.name}(${Buffer.from(value).toString("hex")})`;
  if (value instanceof Date) return `Date(${value.getTime()})`;
  if (Array.isArray(value)) return `[${value.map(described).join()}]`;
  if (typeof value === "string") return JSON.stringify(value.toWellFormed());
  if (typeof value !== "object" || value === null) return `${typeof value}(${String(value)})`;
  const fields = Object.entries(value).map(([key, part]) => `${described(key)}:${described(part)}`);
  return `{${fields.toSorted().join()}}`;
}

const ALL = [
  ...LEAVES.map((leaf) => leaf()),
  ...Array.from({ length: SEEDS }, (_, seed) => randomValue(seededRandom(seed + 1))),
];

const shelf = actorKind(
  "shelf",
  createMachine({
    context: ({ input }: { input: { item: unknown } }) => ({ input: input.item, sent: null, seen: [] as string[] }),
    on: {
      put: { actions: assign({ sent: ({ event }) => event["item"] }) },
      look: { actions: assign({ seen: ({ context }) => [described(context.input), described(context.sent)] }) },
    },
  } as never),
);

const echo = task("echo", operation<{ item: unknown }, unknown>(), { retry: { maxAttempts: 2, initialDelayMs: 1 } });

const steps = [
  { id: "first", type: "echo", input: variable("item") },
  { id: "go", signal: "go", dependencies: ["first"] },
  { id: "last", type: "echo", input: [variable("item"), resultOf("first"), resultOf("go")] },
];

function start(shop: AppOptions): Promise<App> {
  const tasks = echo.handler(async ({ input, attempt, checkpoint }) => {
    const kept = await checkpoint("item", () => input.item);
    if (attempt === 1) throw new Error("the second attempt reads the checkpoint");
    return [input.item, kept];
  });
  const executors = { echo: ({ input }: { input: unknown }) => input };
  return startApp({ ...shop, logger: "silent", actors: [shelf], tasks, workflows: { executors } });
}

/** Each returns the promise of one way into storage. */
const WRITES: Record<string, (app: App, id: string, item: unknown) => Promise<unknown>> = {
  input: (app, id, item) => app.actors.of(shelf).create(id, { item }),
  event: (app, id, item) => app.actors.of(shelf).send(id, { type: "put", item }),
  task: async (app, id, item) => (await app.tasks.create(echo, { item }, { id })).result,
  run: (app, id, item) => app.workflows.start(steps, { id, variables: { item } }),
  signal: (app, id, item) => app.workflows.signal(id, "go", { item }),
  store: (app, id, item) => app.store.put(id, { item }),
};

async function read(app: App, id: string) {
  const { context } = await app.actors.of(shelf).send(id, { type: "look" });
  const { input, sent, seen } = context as { input: unknown; sent: unknown; seen: string[] };
  const { output } = await app.workflows.result(id);
  const [ofRun, ofStep, ofSignal] = output["last"] as [unknown, unknown, { item: unknown }];
  const [ofTask, ofCheckpoint] = await app.tasks.result<unknown[]>(id);
  const ofStore = ((await app.store.get(id))?.value as { item: unknown } | undefined)?.item;
  const values = { input, sent, ofRun, ofStep, ofSignal: ofSignal.item, ofTask, ofCheckpoint, ofStore };
  const entries = Object.entries(values).map(([way, value]) => [way, described(value)]);
  return { ...Object.fromEntries(entries), inputInContext: seen[0], eventInContext: seen[1] } as Record<string, string>;
}

describe.each(["a folder", "PostgreSQL", "JetStream"] as const)("on %s", (storage) => {
  it("a value is the same after a restart, and one that cannot be stored is rejected by its name", async () => {
    const shop = await shopOn(storage);
    await using first = await start(shop);
    const writing = ALL.map(async (item, at) => {
      for (const write of Object.values(WRITES)) await write(first, `v-${at}`, item);
    });
    await Promise.all(writing);
    for (const [way, write] of Object.entries(WRITES)) {
      for (const unstorable of UNSTORABLE) {
        const id = way === "event" || way === "signal" ? "v-0" : "bad";
        await expect((async () => write(first, id, { odd: unstorable }))(), way).rejects.toThrow("item.odd");
      }
    }
    await first.stop();
    await using second = await start(shop);
    for (const [at, item] of ALL.entries()) {
      const ways = await read(second, `v-${at}`);
      expect(ways).toEqual(Object.fromEntries(Object.keys(ways).map((way) => [way, described(item)])));
    }
  });
});
