/** The definitions of `messages.ts` as lookup tables, for the codec and the tables of `docs/internals/protocol.md`. */
import {
  DOWN_MESSAGES,
  type FieldType,
  type Message,
  type MessageDefinition,
  UP_MESSAGES,
  type UpMessage,
} from "./messages.js";

export type { FieldType };

export type Direction = "down" | "up";

/** Elements of a message before its fields: type, kind number and sequence number. */
export const ENVELOPE_LENGTH = 3;

/** The highest type, and the highest kind number. */
export const NUMBER_MAX = 255;

/**
 * An optional field was added after its kind: it may be missing, and then is what stands for nothing in its type (0, false, no
 * text, no bytes, an empty list, nil). No required one comes after it.
 */
export type Field = readonly [name: string, type: FieldType, optional?: "optional"];

export interface Layout {
  readonly type: number;
  readonly number: number;
  readonly direction: Direction;
  readonly isSequenced: boolean;
  readonly fields: readonly Field[];
}

type Kind = Message["kind"];

function layoutsOf(definitions: Readonly<Record<string, MessageDefinition>>, direction: Direction): [Kind, Layout][] {
  return Object.entries(definitions).map(([kind, definition]) => {
    const fields = Object.entries(definition.fields).map(([name, { type, isOptional }]): Field =>
      isOptional ? [name, type, "optional"] : [name, type],
    );
    return [kind as Kind, { ...definition, direction, fields }];
  });
}

const ENTRIES = [...layoutsOf(DOWN_MESSAGES, "down"), ...layoutsOf(UP_MESSAGES, "up")];

export const LAYOUTS = Object.fromEntries(ENTRIES) as Readonly<Record<Kind, Layout>>;

/** Kinds that are sent once, may be lost, and must not wait behind a gap; all others are sequenced within a session. */
export const UNSEQUENCED: ReadonlySet<Kind> = new Set(
  ENTRIES.filter(([, layout]) => !layout.isSequenced).map(([kind]) => kind),
);

/** Finds the kind that a type and kind number mean. */
export const KIND_BY_NUMBERS: ReadonlyMap<number, Kind> = new Map(
  ENTRIES.map(([kind, layout]) => [layoutKey(layout.type, layout.number), kind]),
);

export function layoutKey(type: number, number: number): number {
  return type * 256 + number;
}

export function isUp(message: { readonly kind: string }): message is UpMessage {
  return LAYOUTS[message.kind as Kind]?.direction === "up";
}
