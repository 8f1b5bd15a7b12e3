/** The frame of the dashboard and its screens of nodes, in a real browser. */
import { expect, test } from "vitest";
import { Stage, TOKEN } from "./stage.js";

const stage = new Stage();

test("the tree is live", async () => {
  await stage.sees(/Healthy\s+17/);
  expect(stage.page.url()).not.toContain(TOKEN);
  stage.node("shop.billing.cards").fail("the gateway refuses our key");
  await stage.sees(/Restarts\s+1/);
  await stage.look("tree");
});
