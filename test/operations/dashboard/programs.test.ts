/** Supervised programs in the dashboard, in a real browser. */
import { expect, test } from "vitest";
import { createNode, executable } from "../../../src/index.js";
import { PATIENT } from "./shop.js";
import { Stage } from "./stage.js";

const MARKUP = '<img src=x onerror="alert(1)">';

const stage = new Stage();

test("a program shows its name and pid, and its arguments and output only as payloads", async () => {
  const start = executable("sh", ["-c", 'echo listening; echo "$0"; sleep 100', MARKUP], { ready: { output: /img/ } });
  const parent = { ...PATIENT, transport: stage.transport };
  await using open = createNode({ ...parent, path: "shop.open", revealPayloads: true });
  await using closed = createNode({ ...parent, path: "shop.closed" });
  await Promise.all([open.start(), closed.start()]);
  await Promise.all([open.until("SYNCHRONIZED"), closed.until("SYNCHRONIZED")]);
  const { pid } = await open.startChild({ id: "web", start });
  await closed.startChild({ id: "web", start });
  await stage.open("node/shop.open.web");
  await stage.sees(`listening\n${MARKUP}`, "Program");
  await stage.checkAccessibility();
  await stage.open("node/shop.closed.web");
  await stage.sees("only with the option revealPayloads", "Program");

  stage.mount({ payloads: false });
  await stage.open("node/shop.open.web");
  await stage.sees(/Arguments\s+Withheld.*output\s+Withheld/s, "Program");
  const answer = stage.page.waitForResponse(
    async (response) => response.url().includes("node") && (await response.text()).includes('"programs"'),
  );
  await stage.open("node/shop.open");
  await stage.sees(`sh · pid ${pid}`, "Children");
  expect(await (await answer).text()).not.toContain("listening");
});
