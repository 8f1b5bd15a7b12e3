/** Lets a node serve and call streams. A node that does neither has none of their state. */
import { perNode } from "../tree/node/feature.js";
import type { Feature, NodeParts } from "../tree/node/node-parts.js";
import { STREAM_EXCHANGE } from "../tree/protocol/stream-names.js";
import { CallerLinks } from "./caller-links.js";
import { ServedStreams } from "./served-streams.js";

const served = perNode((node: NodeParts) => new ServedStreams(node));
export const callerLinks = perNode((node: NodeParts) => new CallerLinks(node));

export const STREAMS: Feature = {
  generatorCalled: (node, call, opening, environment) => served.need(node).issue(call, opening, environment),
  builtIns: { [STREAM_EXCHANGE]: (node, input) => served.of(node)?.exchange(input) },
  lastWait(node) {
    const streams = served.of(node);
    return streams && (() => streams.isDelivered);
  },
  endCalls: close,
  closed: close,
};

function close(node: NodeParts, why: string): void {
  served.of(node)?.close(why);
  callerLinks.of(node)?.close(why);
}
