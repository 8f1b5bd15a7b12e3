/** The store keeps its users away from the library's own keys. */
import { expect, test } from "vitest";
import { wholeStore } from "../../src/coordination/store/store.js";
import { stores } from "../../src/services.js";
import { hostedTree } from "./kit.js";

const RUN = "ft/workflows/run/1";

test("lists and watches leave out runs and checkpoints, in pages of any size", async () => {
  const { world, a } = await hostedTree({ store: { pageMax: 2 } });
  const change = stores(a).watch("").next();
  const keys = [RUN, `${RUN}0`, `${RUN}1`, "ft/checkpoints/1/a", "ft/checkpoints/1/b", "a", "ft/mine", "z"];
  for (const key of keys) await world.settle(wholeStore(a).put(key, 1));
  const listed = async (options = {}) =>
    (await world.settle(stores(a).list("", options))).entries.map(({ key }) => key);
  expect(await listed()).toEqual(["a", "ft/mine", "z"]);
  expect(await listed({ after: "ft/mine", limit: 1 })).toEqual(["z"]);
  expect((await world.settle(change)).value).toMatchObject({ key: "a" });
});

test("no call changes a run, and a user's older key below ft/ can be moved", async () => {
  const { world, a } = await hostedTree();
  const store = stores(a);
  for (const key of [RUN, "ft/mine"]) await world.settle(wholeStore(a).put(key, 1));
  const calls = [
    () => store.delete(RUN),
    () => store.update(RUN, () => 2),
    () => store.transaction({ failure: [{ type: "delete", key: RUN }] }),
    () => store.list("ft/workflows/"),
    () => store.put("ft/mine", 2),
  ];
  for (const call of calls) await expect(call()).rejects.toMatchObject({ reason: "INVALID_KEY" });
  expect((await world.settle(store.get("ft/mine")))?.value).toBe(1);
  expect((await world.settle(store.delete("ft/mine"))).wasThere).toBe(true);
});
