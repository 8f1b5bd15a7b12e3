/** One node, the incidents of the tree, and what is done to nodes. */
import { CommandError, InvalidOptionError, WrongStateError } from "../../base/errors.js";
import { isReservedName } from "../../tree/protocol/direct.js";
import { type NodeAction, type NodeDetail, nodeOperations } from "../../tree/node/operating/node-operations.js";
import type { Operation } from "../../tree/node/options/operation.js";
import { param } from "./params.js";
import { type Payload, payload } from "./payloads.js";
import { action, reading, type Source } from "./source.js";

export interface NodeReading {
  /** Null when the node does not answer. */
  readonly detail: NodeDetail | null;
  /** Why it does not; empty when it does. */
  readonly unseen: string;
  /** The process of an `executable` or `childProcess`. Its supervisor reports it, also before it is ready. */
  readonly program?: ShownProgram;
}

/** The payloads are null unless the supervisor has `revealPayloads`. */
export interface ShownProgram {
  readonly name: string;
  readonly pid: number;
  readonly args: Payload | null;
  readonly stdout: Payload | null;
  readonly stderr: Payload | null;
}

export const NODE_READINGS = {
  node: reading({ path: param.path }, async (source, { path }): Promise<NodeReading> => {
    const [{ detail, unseen }, program] = await Promise.all([readNode(source, path), readProgram(source, path)]);
    return {
      detail: detail && { ...detail, operations: await callableAt(source, detail) },
      unseen,
      ...(program && { program }),
    };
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

/** Leaves out the arguments and output of the node's programs, which only `readProgram` marks as payloads. */
export async function readNode(source: Source, path: string): Promise<NodeReading> {
  const { detail, unseen } = await askDetail(source, path);
  const programs = detail?.programs?.map((each) => ({ path: each.path, name: each.name, pid: each.pid }));
  return { detail: detail && { ...detail, ...(programs && { programs }) }, unseen };
}

async function readProgram(source: Source, path: string): Promise<ShownProgram | undefined> {
  if (!path.includes(".")) return undefined;
  const { detail } = await askDetail(source, path.slice(0, path.lastIndexOf(".")));
  const program = detail?.programs?.find((each) => each.path === path);
  if (program === undefined) return undefined;
  const { name, pid, args, output } = program;
  return {
    name,
    pid,
    args: payload(args, "args"),
    stdout: payload(output?.stdout, "stdout"),
    stderr: payload(output?.stderr, "stderr"),
  };
}

/** A silent node leaves time to say so. */
async function askDetail(source: Source, path: string): Promise<NodeReading> {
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
