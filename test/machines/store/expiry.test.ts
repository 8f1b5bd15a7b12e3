/** The history of a quiet store ends after a day. */
import { expect, it } from "vitest";
import { testApp } from "../../../src/testing/index.js";

const HOUR_MS = 3_600_000;

it("forgets deleted and overwritten values after a day, again and again, and keeps the latest ones", async () => {
  await using app = await testApp({ name: "shop", logger: "silent" });
  for (const count of [400, 1]) {
    for (let value = 1; value <= count; value++) await app.store.put("price", value);
    await app.store.put("token", "secret");
    await app.store.delete("token");
    await app.pass(23 * HOUR_MS);
    expect((await app.store.history("token")).versions).toHaveLength(2);
    await app.pass(3 * HOUR_MS);
    expect((await app.store.history("token")).versions).toEqual([]);
    expect(await app.store.health()).toMatchObject({ keys: 1, pastBytes: 0 });
    expect((await app.store.get("price"))?.value).toBe(count);
  }
});
