/** React's `useSelector` on a durable actor in Chromium, in ten tabs of another origin, over HTTP/1.1. */
import { build } from "esbuild";
import type { Page } from "playwright-core";
import { expect, it } from "vitest";
import { ROOT } from "../../package/user-shell.js";
import { startChromium } from "../../support/chromium.js";
import { eventually } from "../../support/eventually.js";
import { chat, chatGateway, listen, say, startChats } from "./stage.js";

it("keeps ten tabs up to date, and lets each of them send", async () => {
  await using browser = await startChromium();
  await using app = await startChats();
  const { outputFiles } = await build({
    absWorkingDir: ROOT,
    entryPoints: ["test/web/gateway/react-page.ts"],
    bundle: true,
    minify: true,
    define: { "process.env.NODE_ENV": '"development"' },
    write: false,
  });
  const site = await listen((request, response) => {
    const page = `<div id="root"></div><script>GATEWAY_URL = "${url}"</script><script src="/page.js"></script>`;
    const [type, body] = request.url === "/page.js" ? ["text/javascript", outputFiles[0]?.text] : ["text/html", page];
    response.writeHead(200, { "content-type": type }).end(body);
  });
  const { url }: { url: string } = await listen(chatGateway(app, { origins: [new URL(site.url).origin] }).node);

  const context = await browser.newContext();
  const errors: unknown[] = [];
  context.on("weberror", (error) => errors.push(error.error()));
  const tabs: Page[] = [];
  const allShow = (text: string): Promise<void> =>
    eventually(async () => {
      for (const tab of tabs) expect(await tab.textContent("button")).toBe(text);
    });
  while (tabs.length < 10) {
    const tab = await context.newPage();
    await tab.goto(site.url);
    tabs.push(tab);
  }
  await allShow("connected 0 idle []");
  await app.actors.of(chat).send("ann/page", { type: "ask" });
  say("ann/page", "<b>", "one");
  await allShow("connected 0 busy [<b>one]");
  for (const tab of tabs) await tab.dispatchEvent("button", "click");
  say("ann/page", " two");
  await tabs[0]?.waitForSelector("text=connected 10");
  await tabs[0]?.reload();
  await allShow("connected 10 busy [<b>one two]");
  expect(errors).toEqual([]);
});
