/** How each example of the previous release is run, and what it must print. */
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { expect, vi } from "vitest";
import { temporaryFolder } from "../package/user-shell.js";
import { findNatsServer } from "../support/servers/find-nats-server.js";
import { startNatsServer } from "../support/servers/nats-server.js";
import { PATIENTLY } from "../support/patience.js";
import { freePort } from "../support/ports.js";
import { findPostgres, startPostgres } from "../support/servers/postgres.js";
import type { RunningProgram } from "./running-program.js";

type Start = (variables?: NodeJS.ProcessEnv, ...args: readonly string[]) => RunningProgram;
type Check = (start: Start) => Promise<void>;

/** The examples that end by themselves and need no server, with a part of what each prints. */
const OUTPUTS: Readonly<Record<string, string | RegExp>> = {
  "batches/main": "25 items in 3 batches; 1 needed a task of its own\n",
  "devices/generated.test": /pass 1\n/,
  "devices/grid.test": /pass [1-9]/,
  "emit/door": /^3\n$/,
  "farm/generated.test": /pass [1-9]/,
  "feeds/tree.test": /pass [1-9]/,
  "feeds/venue.test": /pass 1\n/,
  "follow-node/checkout": "open\nclosed\n",
  "model-based-test": "5 of 5 states reached, no difference",
  pipeline: "attic: cancelled CANCELLED\ndecided by 2 of 3",
  "quick-start": "{ reserved: 2 }",
  "saga/main": "parcel to Oslo\nrefund pay-900\n{ retry: false }\n",
  "simulated-tree": /^20 seeds: \d+ faults, \d+ orders reserved, none twice/,
  stock: "900 of 1000 are left, 100 orders are sold",
  "supervised-in-process": "A1 reserved by incarnation 2",
  "supervised-process": "A1 reserved by incarnation 2\norders 2 terminated: shutdown",
  "supervised-remote": "a newer incarnation: true",
  "supervised-worker": "A1 reserved by incarnation 2\norders 2 terminated: shutdown",
  "subscriptions/year.test": /pass 1\n/,
  tasks: "#123 is approved, built by rustc",
  "workflow-patterns": "re-run of [ 'flaky', 'C' ] { C: 'C(mended)' }",
  "workstream-patterns": "missing: nothing\nthe project has API.md, EXAMPLES.md, README.md, src, test",
};

function printing(output: string | RegExp): Check {
  return async (start) => expect(await start().ended()).toMatch(output);
}

interface AgentJob {
  readonly state: string;
  readonly agents: readonly { readonly taskId: string; readonly proposal?: { readonly toolCallId: string } }[];
}

const send = (method: string, url: string, body: object): Promise<Response> =>
  fetch(url, { method, headers: { "content-type": "application/json" }, body: JSON.stringify(body) });

/** By the example's path in `examples`, without `.ts`. */
export const EXAMPLES: Readonly<Record<string, Check>> = {
  ...Object.fromEntries(Object.entries(OUTPUTS).map(([name, output]) => [name, printing(output)])),

  /** The example of 0.13.0 starts three members with empty folders, which wait and name the upgrade step. */
  async consensus(start) {
    expect(await start().killedAfterWarning("raft init")).toContain('run "fractal-tree raft init" for a first start');
  },

  /** It only exports a pool, which connects at its first query. */
  async "token-pool"(start) {
    expect(await start().ended()).toBe("");
  },

  async inspector(start) {
    expect(await start({ PORT: String(await freePort()) }).ended()).toContain("shop: CONNECTING → SYNCHRONIZED");
  },

  async "repository-review"(start) {
    await using repository = await temporaryFolder();
    await writeFile(join(repository.folder, "a.js"), "eval(x);");
    expect(await start({}, repository.folder).ended()).toContain("- a.js:1: code is made from text");
  },

  async leader(start) {
    await using server = await startNatsServer({ jetstream: true });
    const leader = start({ NATS_URL: server.url });
    await leader.printed(/leads with token \d+/);
    await leader.ended("SIGTERM");
  },

  async "rolling-deploy"(start) {
    await using server = await startNatsServer({ jetstream: true });
    expect(await start({ NATS_URL: server.url }).ended()).toMatch(/^\d+ × A1 packed by v1\n\d+ × A1 packed by v2\n$/);
  },

  async "workflow-approval"(start) {
    await using postgres = await startPostgres(await findPostgres());
    const run = (): Promise<string> => start({ DATABASE_URL: postgres.connectionString }).ended();
    expect(await run()).toContain("waits for the signal approval");
    expect(await run()).toBe("ada has approved; paid: 4200\n");
  },

  async singleton(start) {
    await using server = await startNatsServer();
    await using postgres = await startPostgres(await findPostgres());
    const output = await start({ NATS_URL: server.url, DATABASE_URL: postgres.connectionString }).ended();
    const processes = output.match(/runs in process \d+/g);
    expect(new Set(processes).size).toBe(2);
  },

  async service(start) {
    const service = start({ PORT: "0" });
    const url = await service.printed(/http:\S+/);
    await vi.waitUntil(async () => (await fetch(`${url}/health`)).status === 200, PATIENTLY);
    expect(await service.ended("SIGTERM")).toContain("shop stopped");
  },

  async "order-service/service"(start) {
    const service = start({ PORT: "0" });
    const url = await service.printed(/(?<=listens on )\S+/);
    expect((await send("POST", `${url}/orders`, { id: "a", email: "a@example.org", cents: 500 })).status).toBe(202);
    await service.printed(/\/charges .*cents: 500/s);
    const scanned = await send("POST", `${url}/orders/a/scans`, { id: "1", type: "scanned" });
    expect(await scanned.json()).toMatchObject({ value: "moving" });
    expect((await fetch(`${url}/orders/a`, { method: "DELETE" })).status).toBe(200);
    await service.printed(/\/refunds .*cents: 500/s);
    await service.ended("SIGTERM");
  },

  async "chat/server"(start) {
    await using data = await temporaryFolder();
    const chat = start({ PORT: String(await freePort()), DATABASE_URL: `file:${data.folder}` });
    const url = await chat.printed(/http:\S+/);
    expect(await (await fetch(`${url}/session`, { method: "POST" })).json()).toHaveProperty("id");
    await chat.ended("SIGTERM");
  },

  async "subscriptions/server"(start) {
    await using postgres = await startPostgres(await findPostgres());
    const server = start({ PORT: String(await freePort()), DATABASE_URL: postgres.connectionString });
    const url = await server.printed(/http:\S+/);
    // It prints its address just before it handles signals, and answers only afterwards.
    expect((await fetch(`${url}/unknown`)).status).toBe(404);
    await server.ended("SIGTERM");
  },

  async "agent/server"(start) {
    await using data = await temporaryFolder();
    const file = join(data.folder, "files/a.txt");
    await mkdir(join(data.folder, "files"));
    await writeFile(file, "hello");
    const server = start({ PORT: "0", DATA: data.folder });
    const url = await server.printed(/(?<=listening on )\S+/);
    const job = async (): Promise<AgentJob> => (await (await fetch(`${url}/jobs/1`)).json()) as AgentJob;
    await send("PUT", `${url}/jobs/1`, { tenant: "acme", files: ["a.txt"] });
    const agent = await vi.waitUntil(async () => (await job()).agents.find(({ proposal }) => proposal), PATIENTLY);
    await send("POST", `${url}/approvals`, { taskId: agent.taskId, toolCallId: agent.proposal?.toolCallId });
    await vi.waitUntil(async () => (await job()).state === "done", PATIENTLY);
    expect(await readFile(file, "utf8")).toBe("HELLO");
    await server.ended("SIGTERM");
  },

  async "fleet/main"(start) {
    const output = await start({ NATS_SERVER: await findNatsServer() }).ended();
    expect(output).toContain("It has booted offline, and sells at 40");
    expect(output).toContain("Firmware: airport 2.1, harbour 2.1, village 2.1");
    expect(output).toContain("Chargers restarted: 0 of 6");
  },

  async "feeds/main"(start) {
    const [added, down, back, killed, removed] = (await start().ended()).trim().split("\n\n");
    expect(added).toMatch(/md\.beta\.AAPL +SYNCHRONIZED +live/);
    expect(down).toContain("md.beta: no stream from ws:");
    expect(back).not.toContain("no stream");
    expect(killed).toMatch(/md\.beta\.AAPL +SYNCHRONIZED +live/);
    expect(removed).toContain("md.alpha.BTC");
    expect(removed).not.toContain("md.alpha.ETH");
  },

  async "farm/main"(start) {
    await using server = await startNatsServer({ jetstream: true });
    const output = await start({ NATS_URL: server.url }).ended();
    expect(output).toMatch(/the first pipeline has passed\nthe second pipeline has failed\n$/);
  },

  async "swarm/main"(start) {
    expect(await start().ended()).toContain("outlived the coordinator: 0.");
  },

  /** It fails by itself if its counts are wrong. */
  async "demo/main"(start) {
    await start().ended();
  },
};
