/** Large numbers stay on one line, in windows of any width. */
import { expect, test } from "vitest";
import { dashboard } from "../../../src/dashboard.js";
import { Stage } from "./stage.js";
import { placeOrder, startWebShop } from "./web-shop.js";

const stage = Stage.withoutShop();

/** The numbers that take more than one line, or reach out of their tile. */
const BROKEN = `(() => {
  const broken = [];
  const texts = document.createTreeWalker(document.querySelector("main"), NodeFilter.SHOW_TEXT);
  while (texts.nextNode()) {
    for (const { 0: number, index } of texts.currentNode.data.matchAll(/\\d+(?:,\\d{3})+/g)) {
      const range = new Range();
      range.setStart(texts.currentNode, index);
      range.setEnd(texts.currentNode, index + number.length);
      const tile = texts.currentNode.parentElement.closest(".figures > *, .states > *, .trend > *");
      const lines = range.getClientRects();
      if (lines.length > 1 || lines[0]?.right > tile?.getBoundingClientRect().right + 1) broken.push(number);
    }
  }
  return broken;
})()`;

/** A tree with a hundred million tasks and actors would take too long to build, so their counts are raised on the way. */
const INFLATE = `Response.prototype.json = async function () {
  const isCount = (key, value) => ["completed", "waiting", "shipped"].includes(key) && typeof value === "number";
  return JSON.parse(await this.text(), (key, value) => (isCount(key, value) ? 123456789 : value));
}`;

test("counts of nine digits do not break across lines", async () => {
  await using app = await startWebShop("memory");
  await placeOrder(app, "o-1", null);
  await using server = await dashboard(app.node, { authorize: () => ({ who: "ada" }) }).listen();
  const { page } = stage;
  await page.addInitScript(INFLATE);
  for (const [screen, text] of [
    ["tasks", /Waiting\s+123,456,789/],
    ["", /shipped\s+123,456,789/],
  ] as const) {
    await page.goto(`${server.url}#/${screen}`);
    await stage.sees(text);
    for (const width of [420, 900, 1280]) {
      await page.setViewportSize({ width, height: 720 });
      expect(await page.evaluate(BROKEN), `${screen} at ${width}`).toEqual([]);
    }
    await stage.look(`large-numbers-${screen}`);
  }
});
