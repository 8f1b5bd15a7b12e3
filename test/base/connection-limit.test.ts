import { expect, it } from "vitest";
import { ConnectionLimit } from "../../src/base/postgres/connection-limit.js";

it("gives a free connection to the user that holds the fewest", async () => {
  const limit = new ConnectionLimit(2);
  const users = { actors: {}, backlog: {} };
  const granted: string[] = [];
  const names = ["actors", "actors", "actors", "actors", "backlog"] as const;
  const all = names.map((name) => limit.acquire(users[name]).then(() => granted.push(name)));
  for (const user of [users.actors, users.backlog, users.actors]) limit.release(user);
  await Promise.all(all);
  expect(granted).toEqual(["actors", "actors", "backlog", "actors", "actors"]);
});
