/** Chromium uses the chat example while connections break and replicas are replaced and killed. */
import type { Browser, Page } from "playwright-core";
import { afterAll, expect, onTestFinished, test } from "vitest";
import { startChromium } from "../support/chromium.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import {
  compileChat,
  type Edit,
  GATED_MODEL,
  type Replica,
  startBalancer,
  startGate,
  startReplica,
  stopReplica,
  STOPS,
} from "./chat-stage.js";

/** A needless failover on a slow machine only restarts an answer, which the test tolerates. */
const FAILOVER: Edit = ['name: "chat",', 'name: "chat", failoverMs: 5_000,'];
/** A held answer never finishes, so a deploy need not wait for it. */
const NO_FINISH: Edit = ["finishTimeoutMs: 5_000", "finishTimeoutMs: 0"];
const approvalMs = (ms: number): Edit => ["APPROVAL_MS = 60_000", `APPROVAL_MS = ${ms}`];

/** Runs in the page, and reports every text that the unfinished answer ever shows. */
const WATCH_DRAFTS = `new MutationObserver(() => {
  const question = [...document.querySelectorAll(".message.user")].at(-1)?.textContent;
  const draft = document.querySelector(".draft")?.textContent;
  if (draft) reportDraft(question, draft);
}).observe(document, { subtree: true, childList: true, characterData: true })`;

let browser: Browser | undefined;
let starting: Promise<Browser> | undefined;
afterAll(() => browser?.close());

async function visit(url: string) {
  browser = await (starting ??= startChromium());
  const context = await browser.newContext({ reducedMotion: "reduce" });
  onTestFinished(() => context.close());
  context.setDefaultTimeout(PATIENCE_MS);
  const drafts: [question: string, draft: string][] = [];
  const errors: Error[] = [];
  await context.exposeFunction("reportDraft", (question: string, draft: string) => void drafts.push([question, draft]));
  await context.addInitScript(WATCH_DRAFTS);
  const page = (await context.newPage()).on("pageerror", (error) => errors.push(error));
  await page.goto(url);
  await page.waitForSelector("section.welcome");
  const [cookie] = await context.cookies();
  return { page, drafts, errors, cookie: `chat=${cookie?.value}` };
}

async function ask(page: Page, text: string): Promise<void> {
  await page.fill("input", text);
  await page.waitForSelector("form .primary:enabled", { state: "attached" });
  await page.press("input", "Enter");
}

async function expectTexts(page: Page, selector: string, texts: readonly string[]): Promise<void> {
  await expect.poll(() => page.locator(selector).allTextContents(), { interval: 100 }).toEqual(texts);
}

function answerTo(question: string): string {
  return (
    `You wrote “${question}”. I am only a stand-in for a model, but this conversation is a durable actor. Each word ` +
    "reaches you as it is produced, and only the finished answer is stored. Reload the page or open it in a second tab " +
    "while I am writing, and you will see the same text. Restart the server, and I will begin this answer again."
  );
}

function beginningOf(question: string, words: number): string {
  return answerTo(question)
    .split(/(?<= )/)
    .slice(0, words)
    .join("");
}

test("runs without a server: tools, a missed approval, cancel, history and a restart", async () => {
  await using gate = await startGate();
  const folder = await compileChat(GATED_MODEL, approvalMs(200));
  let replica = await startReplica(folder, { GATE_URL: gate.url });
  await using balancer = await startBalancer(() => replica);
  const { page, errors } = await visit(balancer.url);
  const markup = "<img src=x>\u2028data: <b>held</b>";
  const weather = "It is 18 °C and sunny in Lisbon.";

  await page.click("text=What is the weather in Lisbon?");
  await ask(page, "Email a@example.org");
  await ask(page, markup);
  await expectTexts(page, ".draft", [beginningOf(markup, STOPS[0])]);
  await page.click("button:text-is('Stop')");
  const transcript = [
    ["What is the weather in Lisbon?", "Let me look that up.", weather, `${weather} Is there anything else?`],
    ["Email a@example.org", "I can send that email once you approve it.", "Not approved in time."],
    [markup, "Cancelled."],
  ].flat();
  await expectTexts(page, ".message", transcript);
  await expect.poll(gate.owners).toEqual([]);
  expect(await page.locator("main img, main b").count()).toBe(0);

  expect(await stopReplica(replica, "SIGTERM")).toBe(0);
  await expectTexts(page, ".status", ["Reconnecting"]);
  replica = await startReplica(folder);
  await page.reload();
  await expectTexts(page, ".message", transcript);
  await expectTexts(page, "nav a", ["What is the weather in Lisbon?"]);
  await page.click("button:text-is('History')");
  await expectTexts(page, "li:first-child strong, li:last-child strong", ["cancel", "create"]);
  expect(errors).toEqual([]);
});

test.for(["PostgreSQL alone", "PostgreSQL and NATS"])("loses, repeats and leaks nothing on %s", async (setUp) => {
  await using postgres = await startPostgres(await findPostgres());
  await using nats = setUp.includes("NATS") ? await startNatsServer() : null;
  await using gate = await startGate();
  const folder = await compileChat(GATED_MODEL, FAILOVER, NO_FINISH, approvalMs(3_600_000));
  const env = { DATABASE_URL: postgres.connectionString, GATE_URL: gate.url, ...(nats && { NATS_URL: nats.url }) };
  const replicas = await Promise.all([startReplica(folder, env), startReplica(folder, env)]);
  let serving: Replica = replicas[0];
  await using balancer = await startBalancer(() => serving);
  const [ann, bob] = [await visit(balancer.url), await visit(balancer.url)];
  const asked = { ann: [] as string[], bob: [] as string[] };
  const askAs = (user: keyof typeof asked, text: string): Promise<void> => {
    asked[user].push(`${user}-secret ${text}`);
    return ask({ ann, bob }[user].page, `${user}-secret ${text}`);
  };
  const transcriptOf = (questions: readonly string[]): string[] => questions.flatMap((each) => [each, answerTo(each)]);

  /** The fault hits Ann's unfinished answer. Both users send an event while it does. */
  async function survive(name: string, fault: () => Promise<unknown>): Promise<void> {
    gate.allow(0);
    await askAs("ann", `held in ${name}`);
    const question = asked.ann.at(-1) as string;
    await expectTexts(ann.page, ".draft", [beginningOf(question, STOPS[0])]);
    await Promise.all([fault(), askAs("bob", `during ${name}`)]);
    await askAs("ann", `after ${name}`);
    gate.allow(STOPS[1]);
    await expectTexts(ann.page, ".draft", [beginningOf(question, STOPS[1])]);
    gate.allow(Infinity);
    await expectTexts(ann.page, ".message, .queued", transcriptOf(asked.ann));
    await expectTexts(bob.page, ".message, .queued", transcriptOf(asked.bob));
  }
  /** Returns the replica that runs Ann's answer, and the other one. */
  async function ownerAndOther(): Promise<readonly [Replica, Replica]> {
    let owners: number[] = [];
    await expect.poll(() => (owners = gate.owners())).toHaveLength(1);
    return replicas[0].port === owners[0] ? [replicas[0], replicas[1]] : [replicas[1], replicas[0]];
  }
  async function serveFrom(replica: Replica): Promise<void> {
    serving = replica;
    const before = balancer.received.get(ann.cookie)?.length ?? 0;
    balancer.cut();
    await expect.poll(() => balancer.received.get(ann.cookie)?.length).toBeGreaterThan(before);
  }

  await survive("a reload", () => ann.page.reload());
  await survive("cuts", async () => {
    balancer.answersToDrop = 3;
    await askAs("ann", "with a lost confirmation");
    await expect.poll(() => balancer.answersToDrop).toBe(0);
    for (const replica of [...replicas, ...replicas]) await serveFrom(replica);
  });
  await survive("a deploy", async () => {
    for (const [place, old] of replicas.entries()) {
      serving = replicas[place] = await startReplica(folder, env);
      const [code] = await Promise.all([stopReplica(old, "SIGTERM"), askAs("ann", `during stop ${place}`)]);
      expect(code).toBe(0);
    }
  });
  await survive("the gateway's death", async () => {
    const [owner, other] = await ownerAndOther();
    await serveFrom(other);
    await Promise.all([stopReplica(other, "SIGKILL"), askAs("ann", "to a dying gateway")]);
    serving = owner;
    replicas[replicas.indexOf(other)] = await startReplica(folder, env);
  });

  await survive("the owner's death", async () => {
    const [owner, other] = await ownerAndOther();
    await serveFrom(other);
    await Promise.all([stopReplica(owner, "SIGKILL"), askAs("ann", "to a dying owner")]);
  });

  const drafts = [...ann.drafts, ...bob.drafts];
  expect(drafts.length).toBeGreaterThanOrEqual(10);
  expect(drafts.filter(([question, draft]) => !answerTo(question).startsWith(draft))).toEqual([]);

  await ask(ann.page, "Email a@example.org");
  await ann.page.click("button:text-is('Approve')");
  await expectTexts(ann.page, ".message.tool", ["The email to a@example.org has been sent."]);

  // Bob opens a link to Ann's conversation.
  await bob.page.goto(ann.page.url());
  await expectTexts(bob.page, ".welcome", ["This conversation is not available."]);
  const [history] = await Promise.all([bob.page.waitForResponse(/history/), bob.page.click("text=History")]);
  expect(history.status()).toBe(403);
  expect(balancer.received.get(bob.cookie)).toContain("bob-secret");
  expect(balancer.received.get(bob.cookie)).not.toContain("ann-secret");
  expect(balancer.received.get(ann.cookie)).not.toContain("bob-secret");
  expect([...ann.errors, ...bob.errors]).toEqual([]);
});
