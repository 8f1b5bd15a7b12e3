/** Real NATS servers for tests: each a child process on 127.0.0.1, none of which survives the test run. */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onPath } from "./executables.js";
import { findNatsServer } from "./find-nats-server.js";
import { PATIENCE_MS } from "../patience.js";
import { freePort } from "../ports.js";

export interface NatsServerOptions {
  /** @default a free port */
  readonly port?: number;
  /** Text of the server's configuration file. */
  readonly config?: string;
  /** Variables that the configuration refers to. */
  readonly env?: NodeJS.ProcessEnv;
  /** @default false */
  readonly jetstream?: boolean;
  /** `max_payload`. @default the server's own, 1 MiB */
  readonly maxPayloadBytes?: number;
}

export interface NatsServer extends AsyncDisposable {
  readonly url: string;
  readonly port: number;
  /** Address of the monitoring endpoints, for example `${monitoringUrl}/connz?subs=1`. */
  readonly monitoringUrl: string;
  readonly pid: number;
  /** The configuration that was given last. */
  readonly config: string;
  /** The server's `store_dir`, if it was started with `jetstream`. */
  readonly storeDir: string;
  /** Sends a signal and, if it is one that ends the process, waits for the end. @default "SIGKILL" */
  kill(signal?: NodeJS.Signals): Promise<void>;
  /** Starts it again on the same port with the same data; options replace those given before. */
  restart(options?: Pick<NatsServerOptions, "config" | "maxPayloadBytes">): Promise<void>;
  /** Has the running server read another configuration; resolves once it is in force. */
  reload(config: string): Promise<void>;
  /** Ends the process and removes its files. Idempotent. */
  stop(): Promise<void>;
}

const START_ATTEMPTS = 5;
const LOG_LENGTH_MAX = 100_000;

const running = new Set<ChildProcess>();
process.on("exit", () => {
  for (const child of running) child.kill("SIGKILL");
});

export async function startNatsServer(options: NatsServerOptions = {}): Promise<NatsServer> {
  const program = await findNatsServer();
  const folder = await mkdtemp(join(tmpdir(), "fractal-tree-nats-"));
  let current = options;
  const { ports, child: first } = await startSomewhere(program, folder, current);
  let child = first;

  const kill = async (signal: NodeJS.Signals = "SIGKILL") => {
    const ends = signal !== "SIGSTOP" && signal !== "SIGCONT" && signal !== "SIGHUP";
    await signalChild(child, signal, ends);
  };
  const stop = async () => {
    await kill();
    await rm(folder, { recursive: true, force: true });
  };
  return {
    url: `nats://127.0.0.1:${ports.port}`,
    port: ports.port,
    monitoringUrl: `http://127.0.0.1:${ports.monitoringPort}`,
    storeDir: join(folder, "jetstream"),
    get pid() {
      return child.pid ?? 0;
    },
    get config() {
      return current.config ?? "";
    },
    kill,
    restart: async (changes = {}) => {
      await kill();
      current = { ...current, ...changes };
      child = await start(program, folder, ports, current);
    },
    reload: async (config) => {
      current = { ...current, config };
      await writeFile(configFileIn(folder), configText(current));
      await reload(child);
    },
    stop,
    [Symbol.asyncDispose]: stop,
  };
}

interface Ports {
  readonly port: number;
  readonly monitoringPort: number;
}

async function startSomewhere(program: string, folder: string, options: NatsServerOptions) {
  for (let attempt = 1; ; attempt++) {
    const ports = { port: options.port ?? (await freePort()), monitoringPort: await freePort() };
    try {
      return { ports, child: await start(program, folder, ports, options) };
    } catch (error) {
      const taken = error instanceof Error && error.message.includes("address already in use");
      if (!taken || attempt === START_ATTEMPTS) throw error;
    }
  }
}

async function start(program: string, folder: string, ports: Ports, options: NatsServerOptions): Promise<ChildProcess> {
  const configFile = configFileIn(folder);
  await writeFile(configFile, configText(options));
  const child = spawnServer(
    program,
    [
      `--config=${configFile}`,
      "--addr=127.0.0.1",
      `--port=${ports.port}`,
      `--http_port=${ports.monitoringPort}`,
      ...(options.jetstream === true ? ["--jetstream", `--store_dir=${join(folder, "jetstream")}`] : []),
    ],
    options.env,
  );
  await untilLogged(child, "Server is ready").catch(async (error: unknown) => {
    await signalChild(child, "SIGKILL", true);
    throw error;
  });
  return child;
}

/** Resolves once the server follows its new configuration. */
async function reload(child: ChildProcess): Promise<void> {
  const reloaded = untilLogged(child, "Reloaded server configuration");
  await signalChild(child, "SIGHUP", false);
  await reloaded;
}

/** Resolves once the server writes this into its log from now on. */
export function untilLogged(child: ChildProcess, text: string): Promise<void> {
  return new Promise((resolve, reject) => {
    let log = "";
    const settle = (failure?: string): void => {
      clearTimeout(timer);
      child.off("close", ended);
      if (failure === undefined) resolve();
      else reject(new Error(`the server ${failure} and did not say "${text}":\n${log}`));
    };
    const ended = (): void => settle("ended");
    const timer = setTimeout(() => settle(`ran for ${PATIENCE_MS} ms`), PATIENCE_MS);
    child.once("close", ended);
    // It stays when all is said: somebody must read the pipe, or it fills up.
    child.stderr?.on("data", (chunk: Buffer) => {
      if (log.length < LOG_LENGTH_MAX) log += chunk.toString();
      if (log.includes(text)) settle();
    });
  });
}

function configFileIn(folder: string): string {
  return join(folder, "server.conf");
}

function configText({ config = "", maxPayloadBytes }: NatsServerOptions): string {
  return maxPayloadBytes === undefined ? config : `${config}\nmax_payload: ${maxPayloadBytes}\n`;
}

export function spawnServer(program: string, args: readonly string[], variables: NodeJS.ProcessEnv = {}): ChildProcess {
  const env = { ...process.env, ...variables };
  // With setpriv (Linux) the kernel ends the server even if this process is killed.
  const setpriv = onPath("setpriv");
  const child =
    setpriv === undefined
      ? spawn(program, args, { env, stdio: ["ignore", "ignore", "pipe"] })
      : spawn(setpriv, ["--pdeathsig", "KILL", program, ...args], { env, stdio: ["ignore", "ignore", "pipe"] });
  running.add(child);
  child.on("exit", () => running.delete(child));
  // The test run must be able to end although a server runs.
  child.unref();
  if (child.stderr instanceof Socket) child.stderr.unref();
  return child;
}

export async function signalChild(child: ChildProcess, signal: NodeJS.Signals, waitForEnd: boolean): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  child.ref();
  const exited = once(child, "exit");
  child.kill(signal);
  if (waitForEnd) await exited;
}
