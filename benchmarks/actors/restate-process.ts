/** Runs Restate's server, its XState service and the load, all in one network namespace: see `peers/restate.ts`. */
import { execFileSync, fork, spawn } from "node:child_process";
import { once } from "node:events";
import { Agent, request } from "node:http";
import { networkInterfaces } from "node:os";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type * as XState from "xstate";
import { answerParent, programInput, reportToParent } from "../harness/child-process.js";
import { requireRestate, RESTATE_SERVER } from "../peers/restate.js";
import { actorIds, type Load, rateOf, sendEvents } from "./load.js";
import { ADD, orderMachine } from "./order.js";

/** The ports are Restate's defaults. Nothing else listens in this namespace. */
const [INGRESS, ADMIN, SERVICE] = [8_080, 9_070, 9_080];
const START_MS = 180_000;

const agent = new Agent({ keepAlive: true });
const input = programInput() as { readonly folder: string; readonly inFlight: number; readonly isService?: boolean };
await (input.isService === true ? serve() : drive());
reportToParent({});

async function serve(): Promise<void> {
  const sdk = requireRestate("@restatedev/restate-sdk") as { serve(options: object): Promise<number> };
  const binding = requireRestate("@restatedev/xstate") as { xstate(name: string, machine: object): object };
  const machine = orderMachine(requireRestate("xstate") as typeof XState);
  await sdk.serve({ port: SERVICE, services: [binding.xstate("order", machine)] });
}

async function drive(): Promise<void> {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  if (Object.keys(networkInterfaces()).join() !== "lo")
    throw new Error("Restate may run only where there is nothing but loopback");
  const env = {
    PATH: process.env["PATH"],
    HOME: input.folder,
    BENCH_ROOT: process.env["BENCH_ROOT"],
    RESTATE_BASE_DIR: input.folder,
    RESTATE_BIND_IP: "127.0.0.1",
    RESTATE_ADVERTISED_HOST: "127.0.0.1",
    RESTATE_DISABLE_TELEMETRY: "true",
    RESTATE_DEFAULT_NUM_PARTITIONS: "4",
    RESTATE_LOG_FILTER: "error",
    RESTATE_LOGGING: "ERROR",
  };
  spawn(RESTATE_SERVER, ["--no-logo"], { env, cwd: input.folder, stdio: ["ignore", "ignore", "inherit"] });
  await once(fork(fileURLToPath(import.meta.url), [JSON.stringify({ ...input, isService: true })], { env }), "message");
  await untilDone(() => post(ADMIN, "/deployments", { uri: `http://127.0.0.1:${SERVICE}` }));
  await untilDone(() => post(INGRESS, "/order/first/create", {}));
  await Promise.all(actorIds(input.inFlight).map((id) => post(INGRESS, `/order/${id}/create`, {})));
  const send = (id: string, key: string): Promise<unknown> =>
    post(INGRESS, `/order/${id}/send`, { event: ADD }, { "idempotency-key": key });
  answerParent(async (load) => [rateOf(load as Load, await sendEvents(send, load as Load))]);
}

async function untilDone(attempt: () => Promise<unknown>): Promise<unknown> {
  for (const endMs = performance.now() + START_MS; ; await sleep(200)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
  }
}

function post(port: number, path: string, body: object, more: object = {}): Promise<unknown> {
  const headers = { "content-type": "application/json", ...more };
  return new Promise((resolve, reject) => {
    const sent = request({ agent, host: "127.0.0.1", port, path, method: "POST", headers }, (response) => {
      let text = "";
      response.on("data", (chunk: Buffer) => (text += chunk.toString()));
      response.on("end", () => {
        if ((response.statusCode ?? 500) < 300) resolve(JSON.parse(text));
        else reject(new Error(`Restate answered ${path} with ${response.statusCode}: ${text}`));
      });
    });
    sent.on("error", reject).end(JSON.stringify(body));
  });
}
