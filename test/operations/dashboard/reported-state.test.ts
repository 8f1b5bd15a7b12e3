/** An autonomous node and its reported state in the dashboard, in a real browser. */
import { expect, test } from "vitest";
import { createNode } from "../../../src/index.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const MARKUP = "<img src=x onerror=alert(1)>";

const stage = new Stage();

test("a site that is offline shows when it was last heard, and its state as a payload", async () => {
  const shared = { ...PATIENT, transport: stage.transport };
  await using region = createNode({ ...shared, path: "shop.north", revealPayloads: true });
  await using site = createNode({ ...shared, path: "shop.north.site", autonomous: true });
  site.setReported({ alarm: MARKUP });
  await Promise.all([region.start(), site.start()]);
  await site.until("SYNCHRONIZED");
  await site.stop();
  await stage.open("node/shop.north.site");
  await stage.sees(MARKUP, "Reported state");
  await stage.sees("missing, last heard less than a minute ago", "Explanation");
  await stage.checkAccessibility();

  stage.mount({ payloads: false });
  await stage.open("node/shop.north.site");
  await stage.sees("Withheld", "Reported state");
  expect(await stage.page.content()).not.toContain("onerror");
});
