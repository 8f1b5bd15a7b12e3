/** A root whose machine follows two worker processes with `nodeChildren`, while the workers and the root are killed. */
import { type ChildProcess, fork } from "node:child_process";
import { join } from "node:path";
import { inject, test, type TestContext } from "vitest";
import { createClient, machineAt } from "../../../src/index.js";
import { connectNats } from "../../../src/nats.js";
import { signalChild, startNatsServer } from "../../support/servers/nats-server.js";
import type { LobbyContext, LobbySettings } from "./lobby-process.js";
import { STEADY } from "./process-kit.js";

const PROGRAM = join(inject("programs"), "test/nats/processes/lobby-process.js");

interface Service {
  /** That of the test, because the tests run side by side. */
  readonly expect: TestContext["expect"];
  readonly start: (path: string, options?: LobbySettings["options"]) => ChildProcess;
  readonly context: () => Promise<LobbyContext>;
  /** Has the lobby ask each worker that it takes for up. */
  readonly callRoll: () => Promise<unknown>;
}

async function startService(
  { expect, onTestFinished }: TestContext,
  { isSupervised }: Pick<LobbySettings, "isSupervised">,
): Promise<Service> {
  const server = await startNatsServer();
  onTestFinished(() => server.stop());
  const transport = await connectNats({ servers: server.url, tree: "test" });
  const client = createClient({ root: "lobby", name: "test", transport, logger: "silent" });
  onTestFinished(() => client.stop({ timeoutMs: 500 }).then(() => transport.close()));
  const lobby = machineAt(client, "lobby");
  return {
    expect,
    start(path, options = STEADY) {
      const settings: LobbySettings = {
        servers: server.url,
        path,
        isSupervised,
        options: { ...options, logger: "silent" },
      };
      const child = fork(PROGRAM, { execArgv: [], env: { ...process.env, LOBBY: JSON.stringify(settings) } });
      onTestFinished(() => signalChild(child, "SIGKILL", true));
      return child;
    },
    context: async () => (await lobby.get({ timeoutMs: 2_000 })).context as LobbyContext,
    callRoll: () => lobby.send({ type: "callRoll" }),
  };
}

async function newsOf(service: Service, id: string): Promise<readonly string[]> {
  const { news } = await service.context();
  return news.filter((line) => line.startsWith(`${id} `)).map((line) => line.slice(id.length + 1));
}

async function untilNews(service: Service, id: string, news: readonly string[]): Promise<void> {
  await service.expect.poll(() => newsOf(service, id)).toEqual(news);
}

/** Waits until both workers are up in processes other than these. */
async function untilOtherPids(service: Service, former: readonly unknown[]): Promise<LobbyContext["pids"]> {
  const current = async (): Promise<number[]> => Object.values((await service.context()).pids);
  await service.expect.poll(async () => (await current()).filter((pid) => !former.includes(pid))).toHaveLength(2);
  return (await service.context()).pids;
}

test.concurrent("a root that supervises its workers learns of a killed worker and its successor, and starts over after its own kill", async (context) => {
  const { expect } = context;
  const service = await startService(context, { isSupervised: true });
  const root = service.start("lobby");
  const first = await untilOtherPids(service, []);

  process.kill(Number(first["one"]), "SIGKILL");
  const second = await untilOtherPids(service, [first["one"]]);
  await service.callRoll();
  await untilNews(service, "one", [`up ${first["one"]}`, "down", `up ${second["one"]}`, `answered ${second["one"]}`]);
  await untilNews(service, "two", [`up ${first["two"]}`, `answered ${first["two"]}`]);

  await signalChild(root, "SIGKILL", true);
  service.start("lobby");
  const third = await untilOtherPids(service, Object.values(second));
  await service.callRoll();
  for (const [id, pid] of Object.entries(third))
    await expect.poll(async () => (await newsOf(service, id)).slice(-2)).toEqual([`up ${pid}`, `answered ${pid}`]);
});

test.concurrent("a root learns of a remote worker's successor, and after its own kill finds the workers that kept running", async (context) => {
  const { expect } = context;
  const service = await startService(context, { isSupervised: false });
  const root = service.start("lobby");
  const one = service.start("lobby.one");
  const two = service.start("lobby.two");
  expect(await untilOtherPids(service, [])).toEqual({ one: one.pid, two: two.pid });

  await signalChild(one, "SIGKILL", true);
  const successor = service.start("lobby.one");
  await untilNews(service, "one", [`up ${one.pid}`, "down", `up ${successor.pid}`]);
  await untilNews(service, "two", [`up ${two.pid}`]);

  await signalChild(root, "SIGKILL", true);
  service.start("lobby");
  await untilNews(service, "one", [`up ${successor.pid}`]);
  await untilNews(service, "two", [`up ${two.pid}`]);
  await service.callRoll();
  await untilNews(service, "one", [`up ${successor.pid}`, `answered ${successor.pid}`]);
  await untilNews(service, "two", [`up ${two.pid}`, `answered ${two.pid}`]);
});

test.concurrent("a killed remote worker without a successor is down after its silence, and the other worker goes on", async (context) => {
  const { expect } = context;
  const service = await startService(context, { isSupervised: false });
  const withDefaultDetector = { ...STEADY, failureDetector: {} };
  service.start("lobby", withDefaultDetector);
  const one = service.start("lobby.one", withDefaultDetector);
  const two = service.start("lobby.two", withDefaultDetector);
  await untilOtherPids(service, []);

  await signalChild(one, "SIGKILL", true);
  await expect.poll(async () => (await service.context()).pids).toEqual({ two: two.pid });
  expect(await newsOf(service, "one")).toEqual([`up ${one.pid}`, "down"]);
  await service.callRoll();
  await expect.poll(() => newsOf(service, "two")).toContain(`answered ${two.pid}`);
});
