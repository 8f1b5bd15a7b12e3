/** The ways to tell that a program is ready: a port that accepts connections, a line of output, or the user's check. */
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { types } from "node:util";
import { InvalidOptionError } from "../base/errors.js";
import { textOf, withCode } from "../base/mishaps.js";
import type { ExecutableReady } from "./executable-ready.js";
import type { Program } from "./program.js";

export interface Readiness {
  /** Resolves when the program may be spawned. */
  prepare?(signal: AbortSignal): Promise<void>;
  /** Resolves when the program is ready. It calls `report` with what it is still waiting for. */
  wait(program: Program, signal: AbortSignal, report: (obstacle: string) => void): Promise<void>;
}

const POLL_MS = 50;
const CONNECT_TIMEOUT_MS = 1_000;

/** How long a taken port may take to become free, in milliseconds: the time that a watchdog gives a predecessor. */
const PORT_RELEASE_MS = 6_000;

/** @throws InvalidOptionError */
export function resolveReadiness(ready: ExecutableReady | undefined): Readiness {
  if (ready === undefined) return { wait: async () => {} };
  if (typeof ready === "function") return byCheck(ready, "ready() has not returned true");
  if (typeof ready === "object" && ready !== null && Object.keys(ready).length === 1) {
    if ("port" in ready) return byPort(ready.port);
    if ("output" in ready) return byOutput(ready.output);
  }
  throw new InvalidOptionError("ready", ready, "{ port }, { output } or a function");
}

function byOutput(pattern: RegExp): Readiness {
  if (!types.isRegExp(pattern)) throw new InvalidOptionError("ready.output", pattern, "a regular expression");
  return {
    wait: (program, _signal, report) => {
      report(`no output has matched ${String(pattern)}`);
      return program.prints(pattern);
    },
  };
}

function byCheck(check: Extract<ExecutableReady, Function>, obstacle: string): Readiness {
  return {
    wait: async (_program, signal, report) => {
      report(obstacle);
      for (;;) {
        try {
          if (await check({ signal })) return;
          report(obstacle);
        } catch (error) {
          report(`ready() threw: ${textOf(error)}`);
        }
        await sleep(POLL_MS, undefined, { signal });
      }
    },
  };
}

function byPort(port: number): Readiness {
  if (!Number.isInteger(port) || port < 1 || port > 65_535) {
    throw new InvalidOptionError("ready.port", port, "an integer from 1 to 65535");
  }
  return {
    ...byCheck(() => isListening(port), `port ${port} accepts no connections`),
    prepare: (signal) => untilFree(port, signal),
  };
}

/** Another process that listens on the port would pass for the program. */
async function untilFree(port: number, signal: AbortSignal): Promise<void> {
  const deadlineAtMs = performance.now() + PORT_RELEASE_MS;
  while (await isListening(port)) {
    if (signal.aborted || performance.now() >= deadlineAtMs) {
      throw withCode(new Error(`ready.port ${port} is in use by another process`), "EADDRINUSE");
    }
    await sleep(POLL_MS);
  }
}

async function isListening(port: number): Promise<boolean> {
  return (await accepts("127.0.0.1", port)) || accepts("::1", port);
}

function accepts(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: CONNECT_TIMEOUT_MS });
    const settle = (isAccepted: boolean): void => {
      socket.destroy();
      resolve(isAccepted);
    };
    // A socket that is given the same port as its own connects to itself.
    socket.once("connect", () => settle(socket.localPort !== port));
    socket.once("timeout", () => settle(false));
    socket.on("error", () => settle(false));
  });
}
