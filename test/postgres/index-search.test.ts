/** An operator who types an index filter cannot know the type in which a value is stored. */
import { beforeAll, expect, test } from "vitest";
import { createMachine } from "xstate";
import { actorKind, startApp } from "../../src/app.js";
import { Observer } from "../../src/operations/observe/observer.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";

const machine = createMachine({ context: ({ input }) => input as { zip: string | number } });
const parcel = actorKind("parcel", machine, { index: ({ context }) => ({ zip: context.zip, land: "de" }) });
const storages = { memory: "memory", postgres: "" };

beforeAll(async () => {
  const postgres = await startPostgres(await findPostgres());
  storages.postgres = postgres.connectionString;
  return () => postgres[Symbol.asyncDispose]();
});

test.each(["memory", "postgres"] as const)("in %s, digits find both a number and a string", async (storage) => {
  await using app = await startApp({ name: "post", storage: storages[storage], logger: "silent", actors: [parcel] });
  const [parcels, observer] = [app.actors.of(parcel), new Observer(app.node, { isForScripts: true })];
  for (const [id, zip] of Object.entries({ text: "20017", number: 20017, far: "90210", decimal: "1.50" }))
    await parcels.create(id, { zip });
  const idsOf = async (index: string): Promise<readonly string[]> =>
    (await observer.read("actors", { kind: "parcel", index })).items.map(({ id }) => id);
  expect(await idsOf("zip=20017, land=de")).toEqual(["number", "text"]);
  expect(await idsOf("zip=20017, land=fr")).toEqual([]);
  expect(await idsOf('zip="20017"')).toEqual(["text"]);
  expect(await idsOf("zip=1.50")).toEqual(["decimal"]);
  expect(await parcels.list({ index: { zip: 20017 } })).toMatchObject([{ id: "number" }]);

  const filter = { kind: "parcel", index: "zip=20017" };
  expect(await observer.read("actorCount", filter)).toEqual({ total: 2 });
  expect(await observer.act("actor.deleteMany", filter, { who: "ada" })).toMatchObject({ count: 2 });
  expect(await idsOf("land=de")).toEqual(["decimal", "far"]);
});
