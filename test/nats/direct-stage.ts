/** Processes of a tree with a direct pool on a real server, each with its own connection. */
import { expect, onTestFinished } from "vitest";
import {
  type ActivityEnd,
  type Client,
  createClient,
  createNode,
  type Endpoint,
  type HandlerContext,
  type Node,
  type NodeOptions,
  type Transport,
} from "../../src/index.js";
import { connectNats } from "../../src/nats.js";
import type { NatsServer } from "../support/servers/nats-server.js";
import { PATIENCE_MS } from "../support/patience.js";
import { TREE } from "./permissions/permission-stage.js";

export const COMMANDS = { who: (_: unknown, { path, caller }: HandlerContext): string => `${caller} at ${path}` };

interface Launch {
  /** The NATS user, on a server that has users. */
  readonly user?: string;
  /** How long a silent member is waited for, milliseconds. By default a busy machine makes no process suspect. */
  readonly pauseMs?: number;
}

async function untilEqual(read: () => Promise<unknown>, expected: string): Promise<void> {
  await expect.poll(read).toBe(expected);
}

export class DirectStage {
  /** What the server has denied. */
  readonly errors: Error[] = [];
  /** The warnings of all processes, each as "path event reason". */
  readonly warnings: string[] = [];
  readonly #server: NatsServer;
  /** How the latest call of each caller went: "direct", or "tree" and the reason. */
  readonly #routes = new Map<string, string>();

  constructor(server: NatsServer) {
    this.#server = server;
  }

  async node(options: Omit<NodeOptions, "transport">, launch: Launch = {}): Promise<Node> {
    const node = await this.#launch(launch, (common) => createNode({ ...common, ...options }));
    await node.start();
    await node.until("SYNCHRONIZED", { timeoutMs: PATIENCE_MS });
    return node;
  }

  client(name: string, launch: Launch = {}): Promise<Client> {
    return this.#launch(launch, (common) => createClient({ ...common, root: "shop", name }));
  }

  routeOf(caller: Endpoint): string | undefined {
    return this.#routes.get(caller.path);
  }

  /** Calls `who` until a call takes this route. Every call must complete. Returns the last answer. */
  async callUntil(route: string, caller: Endpoint, target = "shop.orders"): Promise<string> {
    const calls: Promise<string>[] = [];
    const call = async (): Promise<string | undefined> => {
      calls.push(caller.call<string>(target, "who"));
      await Promise.allSettled(calls);
      return this.routeOf(caller);
    };
    await untilEqual(call, route);
    return (await Promise.all(calls)).at(-1) ?? "";
  }

  async #launch<Started extends Endpoint>(
    { user, pauseMs = PATIENCE_MS }: Launch,
    create: (common: { readonly transport: Transport }) => Started,
  ): Promise<Started> {
    const transport = await connectNats({
      servers: this.#server.url,
      tree: TREE,
      ...(user !== undefined && { user, pass: "pw" }),
      onError: (error) => this.errors.push(error),
    });
    const times = { failureDetector: { pauseMs, deadMs: 2 * PATIENCE_MS }, commandTimeoutMs: PATIENCE_MS };
    const started = create({ transport, ...times, ...this.#observers() });
    onTestFinished(() => started.stop({ timeoutMs: 200 }).then(() => transport.close()));
    return started;
  }

  #observers(): object {
    const ignore = (): void => {};
    const warn = ({ path, event, reason }: Record<string, string>): void =>
      void this.warnings.push(`${path} ${event} ${reason}`);
    const begin = ({ kind, name, path }: Record<string, string>) => ({
      end: ({ route, fallback }: ActivityEnd): void => {
        if (kind === "call" && (name === "who" || name === "ft.actor.lamp.send"))
          this.#routes.set(path ?? "", [route, fallback].filter(Boolean).join(" "));
      },
    });
    return { logger: { debug: ignore, info: ignore, warn, error: warn }, telemetry: { begin } };
  }
}
