/** A candidate for the root: it stands by, leads, and stands by again when another process has taken over. */
import { setTimeout as sleep } from "node:timers/promises";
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
import { list } from "../../option-checks.js";
import { assertToken } from "../../protocol/path.js";
import { hosting, type HostingOptions } from "../../services.js";
import { onAbort } from "../../shared-listeners.js";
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

/** Between two candidacies, so that a rival which no log has elected is not fought at full speed, milliseconds. */
const PAUSE_MS = 1_000;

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
  more: HostingOptions = {},
): Node {
  const declared = Object.entries(pools).map(([id, options]) => pool(id, options ?? {}));
  const children = [...list("node.children", node.children ?? []), ...declared];
  return createNode({ ...node, children, ...parts, ...hosting(log, { ...services, ...more }) });
}

export class Root {
  readonly #config: ServeConfig;
  readonly #parts: Required<NodeParts>;
  readonly #onLead: (node: Node) => void;
  #leading: Node | null = null;
  #isSure = true;

  constructor(config: ServeConfig, parts: Required<NodeParts>, onLead: (node: Node) => void) {
    this.#config = config;
    this.#parts = parts;
    this.#onLead = onLead;
  }

  /** A standby is ready: a rolling deploy would otherwise wait for ever for its new process. */
  get health(): Node["health"] & { readonly role: "leader" | "standby" } {
    if (this.#leading !== null && !this.#isSure) return { live: true, ready: false, why: UNSURE, role: "leader" };
    if (this.#leading !== null) return { ...this.#leading.health, live: true, role: "leader" };
    const { connected, rejection } = this.#parts.transport;
    const why = rejection?.message ?? (connected ? "" : "NATS cannot be reached");
    return { live: true, ready: why === "", why, role: "standby" };
  }

  /** Until the signal aborts. @throws NodeNotStartedError when the log cannot be used */
  async run(signal: AbortSignal, orchestration: WorkflowsOptions): Promise<void> {
    while (!signal.aborted) {
      await this.#stand(signal, { ...this.#config.workflows, ...orchestration });
      await sleep(PAUSE_MS, null, { signal }).catch(() => {});
    }
  }

  async #stand(signal: AbortSignal, orchestration: WorkflowsOptions): Promise<void> {
    const { logger, path } = this.#parts;
    this.#isSure = true;
    await using node = rootNode(this.#config, this.#parts, { onSurety: (isSure) => this.#noteSurety(isSure) });
    using _ = { [Symbol.dispose]: onAbort(signal, () => void node.stop({ reason: "signal" })) };
    logger.info({ event: "serve.standing", path }, `standing by until this process is elected leader of ${path}`);
    await node.start();
    if (node.epoch === "") return;
    this.#leading = node;
    workflows(node, orchestration);
    this.#onLead(node);
    logger.info({ event: "serve.leading", path, epoch: node.epoch }, `this process is the root ${path}`);
    const reason = await node.ended;
    this.#leading = null;
    if (reason === "transportClosed") throw new Error("the connection to NATS was closed and will not reconnect");
  }

  #noteSurety(isSure: boolean): void {
    const { logger, path } = this.#parts;
    this.#isSure = isSure;
    if (isSure)
      logger.info({ event: "serve.sure", path }, "the log confirms writes again, and the services have resumed");
    else logger.warn({ event: "serve.unsure", path }, UNSURE);
  }
}
