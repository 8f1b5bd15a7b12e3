import { expect, it } from "vitest";
import { memberPath, memoryLog, pool } from "../../src/index.js";
import { hosting } from "../../src/services.js";
import { serveSteps, workflows } from "../../src/workflows.js";
import { forever, World } from "../tree/node/kit.js";

it.each([
  { direct: false, limit: "timeoutMs" },
  { direct: true, limit: "timeoutMs" },
  { direct: false, limit: "totalTimeoutMs" },
])("a pool avoids the member of a late step for one grace period: %o", async ({ direct, limit }) => {
  const world = new World();
  const children = [pool("pdf", { direct })];
  const shop = world.node({ path: "shop", children, ...hosting(memoryLog()) });
  const api = world.node({ path: "shop.api" });
  const used: string[] = [];
  const members = ["a", "b"].map((name) => {
    const member = world.node({ path: memberPath("shop.pdf") });
    serveSteps(member, { render: ({ input }) => (used.push(name), input === "hang" ? forever() : null) });
    return member;
  });
  await world.settle(shop.start());
  await world.up(shop, api, ...members);
  const flows = workflows(api);
  const step = { id: "render", node: "shop.pdf" };
  const renderMany = async () => {
    for (let count = 0; count < 20; count++) await world.settle(flows.run([step]));
    return new Set(used.splice(0));
  };
  await renderMany();

  await world.settle(flows.start([{ ...step, input: "hang", [limit]: 20_000 }]));
  await world.run(21_000);
  const [busy] = used.splice(0);
  expect(await renderMany()).toEqual(new Set([busy === "a" ? "b" : "a"]));
  await world.run(20_000);
  expect(await renderMany()).toEqual(new Set(["a", "b"]));
});
