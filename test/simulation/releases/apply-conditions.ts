/** Puts a running deployment under its conditions. Where setbacks overlap, the worse one counts. */
import type { Conditions, Setback } from "./conditions.js";
import type { Deployment } from "./deployment.js";

const JITTER = 1.2;

/** How long the processes get to find each other again after a setback. */
const RECOVERY_MS = 10_000;

export interface AppliedConditions {
  /** Waits until the setbacks are over, and lifts the slow link, so that the program can read what was kept. */
  recover(): Promise<void>;
}

/** The times of the setbacks count from now. */
export function applyConditions(deployment: Deployment, conditions: Conditions): AppliedConditions {
  const { clock, network } = deployment.world;
  const { slowLink, setbacks } = conditions;
  const active = new Set<Setback>();
  setSpeeds(deployment, conditions, active);
  if (slowLink !== null) network.throttle([slowLink.process], slowLink.bytesPerSecond);
  for (const setback of setbacks) {
    const begin = (): void => {
      active.add(setback);
      setSpeeds(deployment, conditions, active);
      beginOutage(deployment, setback);
    };
    const end = (): void => {
      active.delete(setback);
      setSpeeds(deployment, conditions, active);
    };
    clock.setTimeout(begin, setback.atMs);
    clock.setTimeout(end, setback.atMs + setback.forMs);
  }
  const calmAtMs = clock.now() + Math.max(0, ...setbacks.map(({ atMs, forMs }) => atMs + forMs));
  return {
    recover: () => {
      if (slowLink !== null) network.throttle([slowLink.process], Infinity);
      return deployment.world.run(Math.max(0, calmAtMs - clock.now()) + RECOVERY_MS);
    },
  };
}

function setSpeeds({ world, storage }: Deployment, usual: Conditions, active: ReadonlySet<Setback>): void {
  let { delayMs, commitMs } = usual;
  let drop = 0;
  for (const setback of active) {
    if (setback.kind === "longer delay") delayMs = Math.max(delayMs, setback.delayMs);
    if (setback.kind === "slower commits") commitMs = Math.max(commitMs, setback.commitMs);
    if (setback.kind === "lost messages") drop = Math.max(drop, setback.share);
  }
  world.network.setFaults({ minDelayMs: delayMs, maxDelayMs: JITTER * delayMs, drop });
  storage.commitMs = commitMs;
}

function beginOutage(deployment: Deployment, setback: Setback): void {
  const { world, storage } = deployment;
  const atEnd = (action: () => void): void => void world.clock.setTimeout(action, setback.forMs);
  switch (setback.kind) {
    case "storage outage":
      storage.downUntilMs = Math.max(storage.downUntilMs, world.clock.now() + setback.forMs);
      return;
    case "server outage":
      for (const host of setback.processes.map((name) => world.host(name))) {
        host.disconnect();
        atEnd(() => host.reconnect());
      }
      return;
    case "pause":
      return world.host(setback.process).pause(setback.forMs);
    case "disconnect":
      world.host(setback.process).disconnect();
      return atEnd(() => world.host(setback.process).reconnect());
    case "crash":
      world.kill(setback.process);
      return atEnd(() => deployment.restart(setback.process));
    case "deploy": {
      const node = world.node(setback.process);
      return world.host(setback.process).clock.defer(() => void node.stop().catch(() => {}));
    }
    default:
      return;
  }
}
