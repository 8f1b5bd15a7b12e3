/** One node, the incidents of the tree, and what is done to nodes. */
import { CommandError, InvalidOptionError, WrongStateError } from "../../base/errors.js";
import { isReservedName } from "../../tree/protocol/direct.js";
import { type NodeAction, type NodeDetail, nodeOperations } from "../../tree/node/operating/node-operations.js";
import type { Operation } from "../../tree/node/options/operation.js";
import { param } from "./params.js";
import { payload } from "./payloads.js";
import { action, reading, type Source } from "./source.js";

export interface NodeReading {
  /** Null when the node does not answer. */
  readonly detail: NodeDetail | null;
  /** Why it does not; empty when it does. */
  readonly unseen: string;
}

export const NODE_READINGS = {
  node: reading({ path: param.path }, async (source, { path }): Promise<NodeReading> => {
    const { detail, unseen } = await readNode(source, path);
    return { detail: detail && { ...detail, operations: await callableAt(source, detail) }, unseen };
  }),

  incidents: reading({ path: param.optional(param.path) }, (source, { path = source.root }) =>
    ask(source, source.root, nodeOperations.incidents, { path }),
  ),
};

export const NODE_ACTIONS = {
  "node.recover": nodeAction("recover"),
  "node.drain": nodeAction("drain"),
  "node.hold": nodeAction("hold"),
  "node.release": nodeAction("release"),
  "node.restart": nodeAction("restart"),

  "node.command": action(
    { path: param.path, name: param.text, input: param.json },
    async ({ endpoint, within }, { path, name, input }) => {
      // Whoever may send commands could otherwise take any action, under any name.
      if (isReservedName(name))
        throw new InvalidOptionError("name", name, "a command of the application, not ft.… or ft-…");
      const result = payload(await endpoint.call(path, name, input, within));
      return { effect: `${path} has completed ${name}`, result };
    },
  ),
};

/** A silent node leaves time to say so. */
export async function readNode(source: Source, path: string): Promise<NodeReading> {
  const within = { ...source.within, timeoutMs: Math.ceil(source.within.timeoutMs / 2) };
  try {
    return { detail: await ask({ ...source, within }, path, nodeOperations.detail, undefined), unseen: "" };
  } catch (error) {
    if (!(error instanceof CommandError || error instanceof WrongStateError)) throw error;
    return { detail: null, unseen: error.message };
  }
}

/** What `node.command` takes there. A pool serves what its members do. */
async function callableAt(source: Source, detail: NodeDetail): Promise<NodeDetail["operations"]> {
  const member = detail.pool ? detail.children.find(({ link }) => link === "alive") : undefined;
  const server = member === undefined ? detail : (await readNode(source, member.path)).detail;
  return server?.operations.filter(({ command }) => !isReservedName(command)) ?? [];
}

function nodeAction(name: NodeAction) {
  const params = { path: param.path, reason: param.optional(param.text, "") };
  const made = action(params, async (source, { path, reason }, by) => {
    const { done, text } = await ask(source, path, nodeOperations[name], { by, reason });
    if (!done) throw new WrongStateError(`cannot ${name} ${path}: ${text}`);
    return { effect: `${path}: ${text}` };
  });
  return { ...made, isRecordedByNode: true };
}

async function ask<Output>(
  { endpoint, within }: Source,
  path: string,
  { command }: Operation<never, Output, unknown>,
  input: unknown,
): Promise<Output> {
  try {
    return await endpoint.call<Output>(path, command, input, within);
  } catch (error) {
    if (!(error instanceof CommandError) || error.code !== "UNKNOWN_COMMAND") throw error;
    throw new WrongStateError(`${path} runs an older release of fractal-tree, without ${command}: update it`);
  }
}
