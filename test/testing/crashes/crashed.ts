/** Crashes machines in real nodes, and takes the reports from their logs. */
import { vi } from "vitest";
import type { AnyEventObject, AnyStateMachine } from "xstate";
import { liveKind } from "../../../src/app.js";
import { createNode, machineAt, memoryTransport } from "../../../src/index.js";
import { type CrashReport, testApp } from "../../../src/testing/index.js";
import { PATIENTLY } from "../../support/patience.js";

export const WITH_REPORTS = { revealPayloads: true, logCrashReports: true };

/** The argument of a function in an untyped machine. */
export type Fields = CrashReport["context"];

export interface CrashOptions {
  readonly input?: unknown;
  readonly machineOptions?: object;
  readonly nodeOptions?: object;
}

function crashLog() {
  const lines: { event: string; report: CrashReport }[] = [];
  const error = (fields: object): void => void lines.push(JSON.parse(JSON.stringify(fields)));
  const crashes = () => lines.filter(({ event }) => event.endsWith(".crashed"));
  const first = () => vi.waitUntil(() => crashes()[0], PATIENTLY);
  return { first, logger: { debug() {}, info() {}, warn() {}, error } };
}

async function sendAll(send: (event: AnyEventObject) => Promise<unknown>, events: readonly AnyEventObject[]) {
  for (const event of events) await send(event).catch(() => {});
}

export async function crashLineOfChild(
  machine: AnyStateMachine,
  events: readonly AnyEventObject[],
  options: CrashOptions = {},
) {
  const { input, machineOptions = {}, nodeOptions = WITH_REPORTS } = options;
  const { first, logger } = crashLog();
  const children = [{ id: "till", machine, input, machineOptions }];
  await using root = createNode({ path: "shop", transport: memoryTransport(), logger, ...nodeOptions, children });
  await root.start();
  if (events.length > 0) await root.until("SYNCHRONIZED");
  await sendAll((event) => machineAt(root, "shop.till").send(event), events);
  return await first();
}

export async function crashOfChild(
  machine: AnyStateMachine,
  events: readonly AnyEventObject[],
  options?: CrashOptions,
) {
  return (await crashLineOfChild(machine, events, options)).report;
}

export async function crashOfRoot(
  machine: AnyStateMachine,
  events: readonly AnyEventObject[],
  options: CrashOptions = {},
) {
  const { first, logger } = crashLog();
  await using root = createNode({
    path: "shop",
    transport: memoryTransport(),
    logger,
    ...WITH_REPORTS,
    machine,
    ...options,
  });
  await root.start();
  await sendAll((event) => machineAt(root, "shop").send(event), events);
  return (await first()).report;
}

export async function crashOfLiveActor(
  machine: AnyStateMachine,
  events: readonly AnyEventObject[],
  options: CrashOptions = {},
) {
  const { first, logger } = crashLog();
  await using app = await testApp({ name: "shop", logger, parts: { node: WITH_REPORTS } });
  const actors = app.live.of(liveKind("till", machine, options.machineOptions));
  await actors.start("a", options.input).catch(() => {});
  await sendAll((event) => actors.send("a", event), events);
  await app.pass(10);
  return (await first()).report;
}
