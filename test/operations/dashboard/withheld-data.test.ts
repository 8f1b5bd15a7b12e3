/** Every kind of work fails with markers in its data. No output for operators may show a marker that it withholds or hides. */
import { InMemorySpanExporter, NodeTracerProvider, SimpleSpanProcessor } from "@opentelemetry/sdk-trace-node";
import { context, propagation, trace } from "@opentelemetry/api";
import { expect, onTestFinished, test, vi } from "vitest";
import { type App, healthHandler } from "../../../src/app.js";
import { keptTextOf } from "../../../src/base/logging/kept-text.js";
import { dashboard, serveInspector } from "../../../src/dashboard.js";
import { openTelemetryTraces } from "../../../src/opentelemetry.js";
import { listen } from "../../../src/operations/dashboard/listen.js";
import { TOKEN_HEADER } from "../../../src/operations/dashboard/wire.js";
import { READINGS } from "../../../src/operations/observe/model.js";
import type { PayloadPolicy } from "../../../src/operations/observe/payloads.js";
import { prometheusMetrics } from "../../../src/prometheus.js";
import { KeepingLogger } from "../../../src/tree/node/core/last-events.js";
import { eventually } from "../../support/eventually.js";
import { IS_WHOLE, sample, sized } from "../../support/sample.js";
import { BARE, DATA, failEverything, NAMED, orderOf, startShop, type Subject, WAYS } from "./failing-shop.js";

const TOKEN = "a-token-for-this-test";
const headers = { [TOKEN_HEADER]: TOKEN };
const MARKERS = new RegExp(`.{0,120}(?:${NAMED}|${BARE})`, "s");
const ONLY_NAMED = new RegExp(`.{0,120}${NAMED}`, "s");

interface Output {
  readonly source: string;
  readonly text: string;
}

interface Answer extends Output {
  readonly reading: string;
  /** That of the subject. */
  readonly kind: Subject[string] | undefined;
  readonly isOk: boolean;
}

/** In the sample, a reading that rejects so many subjects of a kind, and answers none, is taken to be for other kinds. */
const REJECTIONS_MAX = sized({ sample: 3, whole: Infinity });

/** Asks each reading that exists about each subject, with those of the subject's parameters that it takes. */
async function readAll(url: string, subjects: readonly Subject[]): Promise<Answer[]> {
  const answers: Answer[] = [];
  for (const [reading, { params }] of Object.entries(READINGS)) {
    const taken = (subject: Subject): string =>
      JSON.stringify(
        Object.fromEntries(
          Object.entries({ ...subject, withCrash: true, limit: 200 }).filter(([name]) => name in params),
        ),
      );
    const asked = new Set<string>();
    for (const subject of [{}, ...subjects] as readonly Subject[]) {
      const [given, kind] = [taken(subject), subject["kind"]];
      const earlier = answers.filter((answer) => answer.reading === reading && answer.kind === kind);
      const isForOtherKinds =
        kind !== undefined && earlier.length >= REJECTIONS_MAX && !earlier.some(({ isOk }) => isOk);
      if (asked.has(given) || isForOtherKinds) continue;
      asked.add(given);
      const response = await fetch(`${url}?read=${reading}&params=${encodeURIComponent(given)}`, { headers });
      answers.push({ reading, kind, source: `${reading} ${given}`, isOk: response.ok, text: await response.text() });
    }
  }
  return answers;
}

function sampleOfEachKind(subjects: readonly Subject[]): Subject[] {
  const ofKind = (kind: unknown): readonly Subject[] => subjects.filter((subject) => subject["kind"] === kind);
  return [...new Set(subjects.map(({ kind }) => kind))].flatMap((kind) => sample(ofKind(kind), 6));
}

/** The actions that make users' code fail, and answer with its error. */
async function actAll(url: string, { node }: App): Promise<Output[]> {
  const actions = [
    ...WAYS.map((way) => ["node.command", { path: `${node.path}.desk`, name: "pay", input: orderOf(way) }] as const),
    ...WAYS.map((way) => ["actor.send", { kind: "order", id: "sender", type: "throw", data: orderOf(way) }] as const),
    ["machine.send", { path: `${node.path}.clerk`, type: "throw", data: orderOf("record") }],
    ["actor.resumeMany", { kind: "patient", status: "paused" }],
  ] as const;
  const outputs: Output[] = [];
  for (const [name, params] of actions) {
    const request = { method: "POST", headers: { ...headers, "content-type": "application/json" } };
    const response = await fetch(`${url}?act=${name}`, { ...request, body: JSON.stringify(params) });
    outputs.push({ source: name, text: await response.text() });
  }
  return outputs;
}

/** Collects a stream of server-sent events until the test ends. */
async function follow(url: string, source: string): Promise<Output> {
  const ended = new AbortController();
  onTestFinished(() => ended.abort());
  const { body } = await fetch(`${url}?follow=all`, { headers, signal: ended.signal });
  const output = { source, text: "" };
  const collect = new WritableStream<string>({ write: (text) => void (output.text += text) });
  body?.pipeThrough(new TextDecoderStream()).pipeTo(collect).catch(String);
  return output;
}

function recordSpans(): () => Output[] {
  const exporter = new InMemorySpanExporter();
  new NodeTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] }).register();
  onTestFinished(() => [context, propagation, trace].forEach((global) => global.disable()));
  return () =>
    exporter.getFinishedSpans().map(({ name, attributes, status, events }) => ({
      source: `the span ${name}`,
      text: JSON.stringify({ attributes, status, events }),
    }));
}

/** The reading `node` has only a node's last lines, so this collects every line that it could have shown. */
function recordKeptLines(): () => Output[] {
  const spies = (["info", "warn", "error"] as const).map((level) => vi.spyOn(KeepingLogger.prototype, level));
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
  return () =>
    spies
      .flatMap(({ mock }) => mock.calls)
      .map(([fields, text]) => ({ source: `the line ${fields.event}`, text: keptTextOf(fields, text) }));
}

async function probe(app: App, metrics: ReturnType<typeof prometheusMetrics>): Promise<Output[]> {
  const health = healthHandler(app);
  const server = await listen(
    (request, response) => void (health(request, response) || metrics.serve(request, response)),
  );
  onTestFinished(() => server.close());
  const read = async (source: string): Promise<Output> => ({
    source,
    text: await (await fetch(server.url + source)).text(),
  });
  const answers = await Promise.all(["/livez", "/readyz", "/metrics"].map(read));
  return [...answers, { source: "app.health", text: JSON.stringify(app.health) }];
}

async function observeFailures(
  access: { readonly payloads?: PayloadPolicy },
  revealPayloads: boolean,
  choose = (all: readonly Subject[]) => all,
) {
  const [metrics, spans, keptLines, log] = [prometheusMetrics(), recordSpans(), recordKeptLines(), [] as string[]];
  const keep = (fields: object, message: string): void => void log.push(JSON.stringify([fields, message]));
  const logger = { debug: (): void => {}, info: keep, warn: keep, error: keep };
  const app = await startShop({ logger, telemetry: [metrics, openTelemetryTraces()] }, revealPayloads);
  onTestFinished(() => app.stop());
  const board = await dashboard(app.node, { ...access, token: TOKEN, allowActions: true }).listen();
  const inspector = await serveInspector(app.node, { ...access, token: TOKEN });
  onTestFinished(async () => void (await Promise.all([board.close(), inspector.close()])));
  const [url = "", inspectorUrl = ""] = [board.url, inspector.url].map((link) => link.split("#")[0]);
  const [tree, inspected] = [await follow(url, "the tree"), await follow(inspectorUrl, "the inspector")];
  // A node records its sequence only from the first reading on.
  await readAll(url, [{ path: app.node.path }, { path: `${app.node.path}.desk` }]);
  await eventually(() => expect(inspected.text).toContain("promise-record"));

  const subjects = await failEverything(app);
  const acted = await actAll(url, app);
  const answers = await readAll(url, choose(subjects));
  await eventually(() => expect(inspected.text).toContain("xstate.error.actor"));
  const crashes = log.filter((line) => line.includes('"machine.crashed"'));
  expect(
    crashes.filter((line) => line.includes("single")),
    "the singleton has crashed",
  ).not.toEqual([]);
  const unanswered = Object.keys(READINGS).filter(
    (name) => !answers.some(({ reading, isOk }) => reading === name && isOk),
  );
  expect(unanswered, "give these readings a subject in failing-shop.ts").toEqual([]);
  return {
    answers,
    inspected,
    others: [...acted, tree, ...(await probe(app, metrics)), ...spans(), ...keptLines()],
    log,
  };
}

function leaksIn(outputs: readonly Output[], markers: RegExp): string[] {
  const leaking = outputs.filter(({ text }) => text.includes(NAMED) || text.includes(BARE));
  return leaking.flatMap(({ source, text }) => markers.exec(text)?.map((found) => `${source}: ${found}`) ?? []);
}

function withoutPayloads({ source, text }: Output): Output {
  const dropShown = (_: string, value: { readonly kind?: unknown } | null): unknown =>
    value?.kind === "shown" ? null : value;
  return { source, text: JSON.stringify(JSON.parse(text, dropShown)) };
}

test.for([
  ["with default settings", false],
  ["with default settings, when the nodes reveal payloads", true],
] as const)("no output has data %s", async ([, revealPayloads], { skip }) => {
  skip(!IS_WHOLE && !revealPayloads, "nodes that reveal payloads give the outputs more data to withhold");
  // The next test reads every subject, and fails for any marker outside a payload.
  const { answers, inspected, others, log } = await observeFailures({}, revealPayloads, sampleOfEachKind);
  expect(leaksIn([...answers, inspected, ...others], MARKERS)).toEqual([]);
  expect(answers.map(({ text }) => text).join()).toContain("an object with the fields status, iban");

  const linesWithData = log.filter((line) => line.includes(NAMED) && line.includes(String(DATA.status)));
  for (const event of [
    "machine.crashed",
    "live.crashed",
    "actor.paused",
    "actor.retrying",
    "task.failed",
    "step.failed",
  ])
    expect
      .soft(
        linesWithData.some((line) => line.includes(`"${event}"`)),
        `the log line ${event} has the data`,
      )
      .toBe(true);
});

test("no output has a hidden field, and the other data is shown only as payloads", async () => {
  const { answers, inspected, others } = await observeFailures({ payloads: { hide: ["iban"] } }, true);
  expect([
    ...leaksIn([...answers, inspected], ONLY_NAMED),
    ...leaksIn([...answers.map(withoutPayloads), ...others], MARKERS),
  ]).toEqual([]);
  const showing = new Set(answers.filter(({ text }) => text.includes(BARE)).map(({ reading }) => reading));
  expect([...showing]).toEqual(expect.arrayContaining(["task", "run", "actor", "machine", "liveActor"]));
});
