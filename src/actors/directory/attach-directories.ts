/** Attaches the directories to nodes. A root serves them even if its own process uses no actors. */
import { coreOf } from "../../tree/node/core/endpoint-core.js";
import type { Endpoint } from "../../node-api/node.js";
import { Forbidden } from "../../tree/node/routing/built-in-lane.js";
import type { NodeRuntime } from "../../tree/node/runtime.js";
import { rootOf } from "../../tree/protocol/path.js";
import { directoryHandler } from "./host-directory.js";
import { liveDirectoryHandler } from "./live-directory.js";
import { liveAnswers, type LiveNotice, NOTIFY_LIVE, READ_LIVE } from "./live-protocol.js";
import { FEATURES } from "../../nodes/features.js";
import type { Feature } from "../../tree/node/node-parts.js";

const DIRECTORIES: Feature = {
  handler: (node, name) =>
    node.isRoot ? (directoryHandler(node, name) ?? liveDirectoryHandler(node, name)) : undefined,
  builtIns: {
    [READ_LIVE]: ({ core }, input) => liveAnswers.get(core)?.readInTurn(input) ?? null,
    [NOTIFY_LIVE]: ({ core }, input, { caller }) => {
      if (caller !== rootOf(core.path)) throw new Forbidden("only the root tells a replica about its live actors");
      return liveAnswers.get(core)?.notify(input as LiveNotice) ?? null;
    },
  },
};

const WITH_DIRECTORIES: readonly Feature[] = [...FEATURES, DIRECTORIES];

export function attachDirectories(node: Endpoint): void {
  const runtime = coreOf(node)?.owner as NodeRuntime | null | undefined;
  if (runtime) runtime.features = WITH_DIRECTORIES;
}
