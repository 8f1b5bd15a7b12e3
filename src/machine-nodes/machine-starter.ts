/** Starts the children of one declaration with a `machine`, below one parent. */
import { exitOfEnd } from "../tree/supervision/exit.js";
import { killNode, startNode, stopNode } from "../tree/supervision/in-process.js";
import type { ExitListener, InnerStartedChild, PromptStarter } from "../tree/supervision/spawned.js";
import type { ChildExit, StartContext, StartedChild } from "../tree/supervision/starter.js";
import type { ChildLink } from "../tree/node/children/child-link.js";
import type { EndReason } from "../tree/node/core/events.js";
import type { EndListener } from "../tree/node/ending/ending.js";
import type { NodeRuntime } from "../tree/node/runtime.js";
import { isGuard } from "../confinement/actor-rules.js";
import type { SingletonInput } from "../node-api/machine-options.js";
import type { Endpoint, Node } from "../node-api/node.js";
import { proxyOf, setProxy } from "../node-api/proxy.js";
import { type MachineHost, machineHostOf } from "./host.js";
import { expectWatchers, keepLastView } from "./views/last-views.js";

/** Makes a node from options that were checked before. @throws InvalidPathError */
export type NodeTemplate = (path: string, input: unknown) => Node;

export class MachineStarter implements PromptStarter {
  /** Only telemetry can give such a child a hook, for which its start would wait. */
  readonly isPrompt: boolean;
  readonly #parent: NodeRuntime;
  readonly #template: NodeTemplate;
  readonly #input: unknown;

  constructor(parent: NodeRuntime, template: NodeTemplate, input: unknown) {
    this.isPrompt = parent.core.options.telemetry === null;
    this.#parent = parent;
    this.#template = template;
    this.#input = input;
  }

  async start({ id, path, token, args = this.#input, booted, signal }: StartContext): Promise<StartedChild> {
    const parent = this.#parent;
    const link = parent.children.get(id) as ChildLink;
    const input = token !== undefined && typeof args === "function" ? (args as SingletonInput)({ token }) : args;
    const host = machineHostOf(this.#template(path, input)) as MachineHost;
    const { node, runtime } = host;
    expectWatchers(link, host.history);
    setProxy(runtime.core, proxyBelow(parent));
    booted([node.boot]);
    await startNode(node, this.isPrompt ? null : signal);
    return new StartedMachine(parent, link, host);
  }
}

class StartedMachine implements InnerStartedChild, EndListener {
  readonly #parent: NodeRuntime;
  readonly #link: ChildLink;
  readonly #host: MachineHost;
  #listener: ExitListener | null = null;

  constructor(parent: NodeRuntime, link: ChildLink, host: MachineHost) {
    this.#parent = parent;
    this.#link = link;
    this.#host = host;
  }

  get exited(): Promise<ChildExit> {
    const { node, runtime } = this.#host;
    return node.ended.then((reason) => exitOfEnd(reason, runtime.lastFailure));
  }

  whenExited(listener: ExitListener): void {
    this.#listener = listener;
    this.#host.runtime.whenEnded(this);
  }

  nodeEnded(reason: EndReason): void {
    const { history, runtime } = this.#host;
    keepLastView(this.#parent, this.#link, history);
    this.#listener?.exited(exitOfEnd(reason, runtime.lastFailure));
  }

  stop(timeoutMs: number): void {
    void stopNode(this.#host.node, timeoutMs);
  }

  kill(): void {
    void killNode(this.#host.node);
  }
}

/**
 * Calls through a proxy share its routes, and can outlive the child. They skip the nodes between the two, so a node with
 * `authorize` or `confine` is no proxy, and nor is one above it.
 */
function proxyBelow({ core, userNode }: NodeRuntime): Endpoint | null {
  return isGuard(core) ? null : (proxyOf(core) ?? (userNode as Node | null));
}
