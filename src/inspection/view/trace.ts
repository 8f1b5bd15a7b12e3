/**
 * Logs every message that a node sends or receives, without payloads. A post has a line for each of its events. A node at
 * another level than trace gets no tap.
 */
import { traceLoggerOf } from "../../base/logging/resolve-logger.js";
import type { NodeCore } from "../../tree/node/core/core.js";
import { labelOf } from "../message-label.js";
import { POST_EVENTS_MAX } from "../../tree/protocol/post.js";
import { contentOf } from "./message-content.js";
import { callIdOf } from "./message-summary.js";
import { type ShownMessage, ShownMessages } from "./shown-messages.js";

interface Line {
  readonly fields: object;
  readonly text: string;
}

export function traceMessages(core: NodeCore): void {
  const logger = traceLoggerOf(core.options.logger);
  if (logger === undefined) return;
  const { tap: inspector, path } = core;
  const shownMessages = new ShownMessages();
  let batch = 0;
  core.tap = {
    stepped: (event) => inspector?.stepped(event),
    carried(from, to, messages, session) {
      inspector?.carried(from, to, messages, session);
      batch += 1;
      const frame = { path, from, to, batch, batchSize: messages.length };
      for (const line of shownMessages.of(from, to, messages, session).flatMap(linesOf)) {
        const text = `${from} → ${to}: ${line.text}`;
        if (from === path) logger.trace({ event: "message.sent", ...frame, ...line.fields }, text);
        else logger.trace({ event: "message.received", ...frame, ...line.fields }, text);
      }
    },
  };
}

function linesOf(shown: ShownMessage): readonly Line[] {
  const { message } = shown;
  const { name, events, detail } = contentOf(shown, POST_EVENTS_MAX);
  const fields = { kind: message.kind, operation: name, callId: callIdOf(message) };
  const label = labelOf(message.kind, name);
  if (events?.senders === undefined) return [{ fields, text: `${label} ${detail}`.trimEnd() }];
  return events.senders.map((sender, at) => {
    const type = events.types[at];
    return { fields: { ...fields, type, sender }, text: `${label} ${type} from ${sender} ${detail}` };
  });
}
