/** An open page follows the sign-in of its browser, and keeps its valid token. */
import type { IncomingMessage } from "node:http";
import type { Locator } from "playwright-core";
import { expect, onTestFinished, test } from "vitest";
import { type DashboardOptions, serveInspector } from "../../../src/dashboard.js";
import { tasks } from "../../../src/services.js";
import { freePort } from "../../support/ports.js";
import { receivedBy, serveReceiver } from "./inspector/inspector-page.js";
import { Stage, TOKEN } from "./stage.js";

type Verdict = Awaited<ReturnType<NonNullable<DashboardOptions["authorize"]>>>;

const users = new Map<string, Verdict>([
  ["ada", { who: "ada" }],
  ["bob", { who: "bob", allowActions: false, payloads: false }],
]);
const authorize = ({ headers }: IncomingMessage): Verdict => users.get(headers.cookie?.split("=")[1] ?? "ada");
const stage = new Stage({ authorize });

const signIn = (value: string): Promise<void> =>
  stage.page.context().addCookies([{ name: "user", value, url: stage.url }]);
const button = (name: string): Locator => stage.page.getByRole("button", { name, exact: true });
const presence = (): Promise<string> => stage.page.locator(".presence").innerText();

test("the name and the buttons follow a sign-in as another user, and an open dialog closes", async () => {
  await stage.open("node/shop.orders");
  await stage.press(button("Drain"));
  await stage.page.locator("dialog").waitFor();
  await signIn("bob");
  await expect.poll(presence).toMatch(/bob · read-only/);
  expect(await stage.page.locator("dialog").count()).toBe(0);
  expect(await button("Drain").count()).toBe(0);
  await signIn("ada");
  await button("Drain").waitFor();
});

test("data leave the page with the right to see them, although no new reading comes", async () => {
  const { id, result } = await tasks(stage.client).create({ type: "email", input: { to: "eve@example.com" } });
  result.catch(() => {});
  await signIn("ada");
  await stage.open(`task/${id}`);
  await stage.sees("eve@example.com");
  await stage.page.route(/read=task&/, (route) => route.abort());
  users.set("ada", { who: "ada", payloads: false });
  await expect.poll(() => stage.page.locator("main").innerText()).not.toContain("eve@example.com");
  await stage.page.unrouteAll();
  await stage.sees("Withheld");
});

test("a sign-out leaves nothing of the tree or the user, although the stream's own cookie is still valid", async () => {
  await stage.open("");
  await stage.sees("Healthy");
  await signIn("nobody");
  await stage.sees("No access");
  expect(await stage.page.locator("body").innerText()).not.toMatch(/ada|shop/);
  await stage.look("signed-out");
  await signIn("bob");
  await stage.sees("Healthy");
  expect(await presence()).toMatch(/^Live\s+bob/);
});

test.each(["an-outdated-token-of-yesterday", "cut…off"])(
  "a link with the token %s leaves the valid one",
  async (token) => {
    const page = await stage.page.context().newPage();
    onTestFinished(() => page.close());
    await page.goto(`${stage.url}#/?token=${token}`);
    await page.getByText("Live", { exact: true }).waitFor();
    await page.reload();
    await expect.poll(() => page.locator(".presence").innerText()).toMatch(/^Live/);
  },
);

test("a link with a new valid token replaces the old one, also in a tab that was locked out", async () => {
  const link = stage.mount({ authorize, token: `new-${TOKEN}` }).link(stage.url);
  await stage.sees("No access");
  const page = await stage.page.context().newPage();
  onTestFinished(() => page.close());
  await page.goto(link);
  await expect.poll(presence).toMatch(/^Live/);
});

test("the inspector's page keeps its valid token, and is emptied when that token is no longer valid", async () => {
  await using receiver = await serveReceiver();
  const options = { port: await freePort(), inspectorUrl: receiver.url };
  await using first = await serveInspector(stage.client, options);
  const page = await stage.page.context().newPage();
  onTestFinished(() => page.close());
  await page.goto(first.url);
  await page.getByText(/^Nodes: /).waitFor();
  await page.goto(`${first.url}-outdated`);
  await page.reload();
  await expect.poll(() => receivedBy(page).catch(() => [])).not.toEqual([]);
  await first.close();
  await using _ = await serveInspector(stage.client, options);
  await page.getByText("the token is missing or wrong").waitFor();
  await expect.poll(() => page.frames()[1]?.url()).toBe("about:blank");
});
