/** The root that `serve` runs: its node, its health and its log lines. */
import { RootCandidate } from "../../app/succession/root-candidate.js";
import {
  createNode,
  type Log,
  type Logger,
  memoryLog,
  memoryTransport,
  type Node,
  pool,
  type Telemetry,
  type Transport,
} from "../../index.js";
import { list } from "../../base/option-checks.js";
import { assertToken } from "../../tree/protocol/path.js";
import { hostingIn } from "../../root/hosting.js";
import { workflows, type WorkflowsOptions } from "../../workflows.js";
import { resolveOptions } from "../../workflows/orchestration/options.js";
import type { ServeConfig } from "./config.js";

interface NodeParts {
  readonly path: string;
  readonly transport: Transport;
  readonly log: Log;
  readonly logger?: Logger;
  readonly telemetry?: Telemetry;
}

const UNSURE =
  "the log confirms no writes, so the services are paused; check that a majority of its servers or members is running";

/** Finds what is wrong with the settings now, and not when a standby takes over. @throws InvalidOptionError, InvalidPathError */
export function checkRoot(config: ServeConfig, path: string): void {
  assertToken("root", path);
  resolveOptions(rootNode(config, { path, transport: memoryTransport(), log: memoryLog() }), config.workflows);
}

function rootNode(
  { node, pools, services }: ServeConfig,
  { log, ...parts }: NodeParts,
  progressChanged?: (isProgressing: boolean) => void,
): Node {
  const declared = Object.entries(pools).map(([id, options]) => pool(id, options ?? {}));
  const children = [...list("node.children", node.children ?? []), ...declared];
  const hosted = hostingIn(null, log, services, undefined, { progressChanged });
  return createNode({ ...node, children, ...parts, ...hosted });
}

export class Root {
  readonly #parts: Required<NodeParts>;
  readonly #candidate: RootCandidate;
  #orchestration: WorkflowsOptions = {};

  constructor(config: ServeConfig, parts: Required<NodeParts>, onLead: (node: Node) => void) {
    const { logger, path } = parts;
    this.#parts = parts;
    this.#candidate = new RootCandidate({
      create: (progressChanged) => rootNode(config, parts, progressChanged),
      standing: () =>
        logger.info({ event: "serve.standing", path }, `standing by until this process is elected leader of ${path}`),
      leading: (node) => {
        workflows(node, { ...config.workflows, ...this.#orchestration });
        onLead(node);
        logger.info({ event: "serve.leading", path, epoch: node.epoch }, `this process is the root ${path}`);
      },
      suretyChanged: (isSure) => this.#noteSurety(isSure),
    });
  }

  /** A standby is ready: a rolling deploy would otherwise wait for ever for its new process. */
  get health(): Node["health"] & { readonly role: "leader" | "standby" } {
    const { root, isSure } = this.#candidate;
    if (!isSure) return { live: true, ready: false, why: UNSURE, role: "leader" };
    if (root !== null) return { ...root.health, live: true, role: "leader" };
    const { connected, rejection } = this.#parts.transport;
    const why = rejection?.message ?? (connected ? "" : "NATS cannot be reached");
    return { live: true, ready: why === "", why, role: "standby" };
  }

  /** For the health endpoints, which must not show the text of an error. */
  get publicHealth(): Pick<Root["health"], "live" | "ready" | "role"> {
    const { live, ready, role } = this.health;
    return { live, ready, role };
  }

  /** Until the signal aborts. @throws NodeNotStartedError when the log cannot be used */
  run(signal: AbortSignal, orchestration: WorkflowsOptions): Promise<void> {
    this.#orchestration = orchestration;
    return this.#candidate.run(signal);
  }

  #noteSurety(isSure: boolean): void {
    const { logger, path } = this.#parts;
    if (isSure)
      logger.info({ event: "serve.sure", path }, "the log confirms writes again, and the services have resumed");
    else logger.warn({ event: "serve.unsure", path }, UNSURE);
  }
}
