/** Which commands a process hands to its children, and when: no event of a node tells that, only the wire does. */
import type { Transport } from "fractal-tree";
import { decodeFrame } from "../../src/tree/protocol/codec.js";
import type { JournalWriter } from "./records.js";

/** Has whatever commands are published written down first. */
export function noteDispatches(transport: Transport, journal: JournalWriter): void {
  const publish = transport.publish.bind(transport);
  transport.publish = (subject, payload, options) => {
    const target = targetOf(transport, subject);
    const commandIds = target === null ? [] : commandsIn(payload);
    if (target !== null && commandIds.length > 0) journal.write({ type: "given", target, commandIds });
    publish(subject, payload, options);
  };
}

/** The path of a child, or `path.*` for all children of a path; null for what goes elsewhere. */
function targetOf({ namespace, tree }: Transport, subject: string): string | null {
  const [down, all] = [`${namespace}.${tree}.down.`, `${namespace}.${tree}.all.`];
  if (subject.startsWith(down)) return subject.slice(down.length);
  return subject.startsWith(all) ? `${subject.slice(all.length)}.*` : null;
}

function commandsIn(payload: Uint8Array): readonly string[] {
  const decoded = decodeFrame(payload, "down");
  if (decoded.kind === "malformed") throw new Error(`a node published what is ${decoded.reason}`);
  return decoded.frame.messages.flatMap((message) => (message.kind === "command.run" ? [message.commandId] : []));
}
