/** What a node has lately sent, received and decided. The node records it from the first reading on, for as long as it is read. */
import { decodePayload } from "../protocol/payload.js";
import { type RecordedEvent, SEQUENCE, type SequencePage, type SequenceQuestion } from "../protocol/sequence.js";
import { param } from "./params.js";
import { type Payload, payload } from "./payloads.js";
import { reading, type Source } from "./source.js";

export interface SequenceEvent extends Omit<RecordedEvent, "payload"> {
  readonly payload: Payload | null;
}

export interface Sequence extends Omit<SequencePage, "events"> {
  readonly events: readonly SequenceEvent[];
}

export const SEQUENCE_READINGS = {
  sequence: reading(
    {
      path: param.path,
      recording: param.optional(param.text, ""),
      after: param.optional(param.integer(), 0),
      heartbeats: param.optional(param.flag, false),
    },
    (source, params) => readSequence(source, params),
  ),
};

export async function readSequence(
  { endpoint, within }: Pick<Source, "endpoint" | "within">,
  { path, ...question }: SequenceQuestion & { readonly path: string },
): Promise<Sequence> {
  const page: SequencePage = await endpoint.call(path, SEQUENCE, question, within);
  const events = page.events.filter((event) => !isLookingBy(endpoint.path, event));
  return { ...page, events: events.map((event) => ({ ...event, payload: payloadOf(event) })) };
}

/** The reader's own questions to the services, which a dashboard asks each second. */
function isLookingBy(reader: string, { from, to, name = "" }: RecordedEvent): boolean {
  return (from === reader || to === reader) && /^ft-.*\.ask$/.test(name);
}

/** A node passes on bytes without reading them, so they may be garbled. */
function payloadOf(event: RecordedEvent): Payload | null {
  try {
    return payload(event.payload && decodePayload(event.payload, "payload"));
  } catch {
    return null;
  }
}
