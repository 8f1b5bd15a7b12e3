/** Real Chromium before the dashboard of a tree over a real NATS server: under a base path, and with the strict policy. */
import axe from "axe-core";
import type { Locator, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, expect } from "vitest";
import { dashboard, type DashboardOptions } from "../../../src/dashboard.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { type Client, createClient, type Node, type Transport } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { startChromium } from "../../support/chromium.js";
import { IS_WHOLE } from "../../support/sample.js";
import { type NatsServer, startNatsServer } from "../../support/servers/nats-server.js";
import { PATIENCE_MS } from "../../support/patience.js";
import { PATIENT, startShop } from "./shop.js";
import { expectReplicas } from "../../../src/coordination/replicas/root-succession.js";
import { coreOf } from "../../../src/tree/node/core/endpoint-core.js";
import type { NodeCore } from "../../../src/tree/node/core/core.js";

const BASE = "/a/b";
export const TOKEN = "a-token-for-the-tests";

/** The folder into which `look` puts pictures. */
export const SCREENSHOTS = process.env["SCREENSHOTS"];

/** The headings of the tables that are wider than their room. */
const CUT_OFF = `[...document.querySelectorAll("main, .scrolls:has(> table), [role=treegrid]")]
  .filter((part) => part.scrollWidth > part.clientWidth + 1).map((part) => part.innerText.split("\\n")[0])`;

/** An accessibility scan is slow, so the sample has one picture of each kind of screen, and of each theme and width. */
const SCANNED_IN_SAMPLE: ReadonlySet<string> = new Set([
  "overview-calm",
  "overview-troubled",
  "actors",
  "actors-narrow",
  "paused-type",
  "signal",
  "schedules",
  "tree-with-crash",
  "machine-sequence",
  "machine-events",
  "troubled-node",
]);

/** Otherwise a root lists no live actors for a part of its patient `deadMs`. */
export function expectNoReplicas(root: Node): void {
  expectReplicas(coreOf(root) as NodeCore, []);
}

export class Stage {
  server!: NatsServer;
  transport!: Transport;
  /** Through which the dashboard looks. */
  client!: Client;
  node!: (path: string) => Node;
  page!: Page;
  /** Without the token. */
  url = "";
  #board!: ReturnType<typeof dashboard>;
  readonly #errors: string[] = [];
  readonly #ends: (() => Promise<unknown>)[] = [];

  /** For the tests of one file. An uncaught error of the page, or a breach of its policy, fails the test. */
  constructor(options: DashboardOptions = {}, { hasShop = true } = {}) {
    beforeAll(async () => {
      await Promise.all([hasShop ? this.#startTree(options) : this.#startServer(), this.#startBrowser()]);
      if (hasShop) await this.page.goto(this.#board.link(this.url));
    });
    afterEach(() => expect(this.#errors.splice(0)).toEqual([]));
    afterAll(async () => {
      for (const end of this.#ends.toReversed()) await end();
    });
  }

  /** Starts only the browser and the NATS server, for tests that bring their own tree and dashboard. */
  static withoutShop(): Stage {
    return new Stage({}, { hasShop: false });
  }

  /** Replaces the handler. By default ada may do everything, and see all but passwords. */
  mount(options: DashboardOptions = {}): ReturnType<typeof dashboard> {
    const rights = { allowActions: true, payloads: { hide: ["password"] }, authorize: () => ({ who: "ada" }) };
    this.#board?.close();
    return (this.#board = dashboard(this.client, { ...rights, token: TOKEN, timeoutMs: PATIENCE_MS, ...options }));
  }

  /** Follows a deep link, such as `node/shop.orders`. */
  async open(route: string): Promise<void> {
    await this.page.goto(`${this.url}#/${route}`);
  }

  /** Waits for a text, on the screen or in the card of that title. */
  async sees(text: string | RegExp, card?: string): Promise<void> {
    const part = this.page.locator(card === undefined ? "main" : `section[aria-label="${card}"]`);
    await expect.poll(() => part.innerText(), { interval: 50 }).toMatch(text);
  }

  /** Presses a button or link by key. A reading can move it between mouse down and mouse up, which loses a click. */
  async press(target: Locator): Promise<void> {
    await target.click({ trial: true });
    await target.press("Enter");
  }

  /** Presses the button of the open dialog, waits for its answer, and closes it. */
  async confirm(): Promise<string> {
    await this.page.locator("dialog .primary").click();
    const answer = await this.page.locator("dialog .notice").innerText();
    await this.page.keyboard.press("Escape");
    await this.page.locator("dialog").waitFor({ state: "detached" });
    return answer;
  }

  /** Checks that the screen is accessible and no column is cut off. Takes its picture, or that of one card, if asked to. */
  async look(name: string, colorScheme: "dark" | "light" = "dark", card?: string): Promise<void> {
    const { page } = this;
    await page.emulateMedia({ colorScheme });
    await page.locator("[aria-busy]").first().waitFor({ state: "detached" });
    const part = card === undefined ? page : page.locator(`section[aria-label="${card}"]`);
    if (SCREENSHOTS) await part.screenshot({ path: `${SCREENSHOTS}/${name}.png`, caret: "initial" });
    if (IS_WHOLE || SCANNED_IN_SAMPLE.has(name)) await this.checkAccessibility();
    if ((page.viewportSize()?.width ?? 0) >= 1280) expect(await page.evaluate(CUT_OFF)).toEqual([]);
  }

  async checkAccessibility(): Promise<void> {
    const { page } = this;
    if (await page.evaluate("typeof axe === 'undefined'")) await page.evaluate(axe.source);
    const run = "axe.run({ preload: false, resultTypes: ['violations'] }).then(({ violations }) => violations)";
    const violations = await page.evaluate<axe.Result[]>(run);
    expect(
      violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html} ${node.failureSummary}`)),
    ).toEqual([]);
  }

  async #startServer(): Promise<void> {
    this.server = await startNatsServer();
    this.#ends.push(() => this.server.stop());
  }

  async #startTree(options: DashboardOptions): Promise<void> {
    await this.#startServer();
    const transport = (this.transport = await connectNats({ servers: this.server.url, tree: "shop" }));
    this.#ends.push(() => transport.close());
    this.node = await startShop(transport);
    this.#ends.push(() => this.node("shop").stop());
    expectNoReplicas(this.node("shop"));
    this.client = createClient({ ...PATIENT, root: "shop", name: "dashboard", transport });
    this.#ends.push(async () => this.client[Symbol.asyncDispose]());
    await this.client.ready({ timeoutMs: PATIENCE_MS });
    this.mount(options);
    const http = await listen((request, response) => {
      if (request.url?.startsWith(BASE)) this.#board(request, response);
      else response.writeHead(404).end("another page");
    });
    this.#ends.push(() => http.close());
    this.url = http.url + BASE;
  }

  async #startBrowser(): Promise<void> {
    const browser = await startChromium();
    this.#ends.push(() => browser.close());
    const context = await browser.newContext({ viewport: { width: 1280, height: 860 }, colorScheme: "dark" });
    context.setDefaultTimeout(PATIENCE_MS);
    this.page = await context.newPage();
    this.page.on("pageerror", (error) => this.#errors.push(String(error.stack)));
    this.page.on("console", (line) => /Security Policy|Trusted/.test(line.text()) && this.#errors.push(line.text()));
  }
}
