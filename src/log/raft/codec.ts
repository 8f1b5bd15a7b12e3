/** Entries, snapshots and messages to bytes and back: MessagePack values one after the other. Reading throws `UNREADABLE`. */
import type { Configuration } from "../../../machines/raft/configuration.js";
import type { Body, BodyOf, Entry, Position, Snapshot } from "../../../machines/raft/messages.js";
import { PATH_LENGTH_MAX } from "../../tree/protocol/path.js";
import { type Reader, UNREADABLE } from "../../tree/protocol/reader.js";
import type { Writer } from "../../tree/protocol/writer.js";

export interface Format<Value> {
  write(writer: Writer, value: Value): void;
  read(reader: Reader): Value;
}

export const COUNT: Format<number> = { write: (writer, value) => writer.int(value), read: (reader) => reader.uint() };

export const FLAG: Format<boolean> = { write: (writer, value) => writer.bool(value), read: (reader) => reader.bool() };

export const NAME: Format<string> = {
  write: (writer, value) => writer.text(value),
  read: (reader) => reader.text(PATH_LENGTH_MAX),
};

/** Copied: an entry is kept for long, and would keep the whole frame or file. */
const DATA: Format<Uint8Array> = {
  write: (writer, value) => writer.bin(value),
  read: (reader) => reader.bin().slice(),
};

export function listOf<Value>(format: Format<Value>): Format<readonly Value[]> {
  return {
    write: (writer, values) => {
      writer.list(values.length);
      for (const value of values) format.write(writer, value);
    },
    read: (reader) => {
      const values: Value[] = [];
      for (let left = reader.list(); left > 0; left--) values.push(format.read(reader));
      return values;
    },
  };
}

/** Travels as its place in the list. */
export function wordOf<Word extends string>(words: readonly Word[]): Format<Word> {
  return {
    write: (writer, word) => writer.int(words.indexOf(word)),
    read: (reader) => words[reader.uint()] ?? unreadable(),
  };
}

type Fields<Value> = { readonly [Name in keyof Value]: Format<Value[Name]> };

/** The fields travel in the order in which they are given. */
export function objectOf<Value>(fields: Fields<Value>): Format<Value> {
  const names = Object.keys(fields) as (keyof Value)[];
  return {
    write: (writer, value) => {
      for (const name of names) fields[name].write(writer, value[name]);
    },
    read: (reader) => {
      const value = {} as Value;
      for (const name of names) value[name] = fields[name].read(reader);
      return value;
    },
  };
}

/** A type travels as its place among the variants: new ones go to the end. */
export function variantsOf<Value extends { readonly type: string }>(variants: {
  readonly [Type in Value["type"]]: Fields<Omit<Extract<Value, { readonly type: Type }>, "type">>;
}): Format<Value> {
  const types = Object.keys(variants) as Value["type"][];
  const type = wordOf(types);
  const formats = types.map((each) => objectOf({ type, ...variants[each] } as unknown as Fields<Value>));
  return {
    write: (writer, value) => formats[types.indexOf(value.type)]?.write(writer, value),
    read: (reader) => (formats[reader.peek()] ?? unreadable()).read(reader),
  };
}

function unreadable(): never {
  throw UNREADABLE;
}

export const NAMES = listOf(NAME);
const POSITION = objectOf<Position>({ index: COUNT, term: COUNT });
const CONFIGURATION = objectOf<Configuration>({ voters: NAMES, learners: NAMES, version: COUNT, outgoing: NAMES });
const ENTRY_TYPE = wordOf<Entry["type"]>(["command", "configuration", "snapshot", "noop"]);

/** Their data are views into what is read. */
const ENTRY_VIEWS = listOf<Entry>({
  write: (writer, entry) => {
    writer.int(entry.index);
    writer.int(entry.term);
    ENTRY_TYPE.write(writer, entry.type);
    if (entry.type === "configuration") CONFIGURATION.write(writer, entry.configuration);
    else if (entry.type !== "noop") writer.bin(entry.data);
  },
  read: (reader) => {
    // Fast because: to take an array apart is slow until it is compiled, which a start does not wait for.
    const index = reader.uint();
    const term = reader.uint();
    const type = ENTRY_TYPE.read(reader);
    if (type === "configuration") return { index, term, type, configuration: CONFIGURATION.read(reader) };
    return type === "noop" ? { index, term, type } : { index, term, type, data: reader.bin() };
  },
});

export const ENTRIES: Format<readonly Entry[]> = {
  ...ENTRY_VIEWS,
  read: (reader) => detached(ENTRY_VIEWS.read(reader)),
};

/** Neighbours in a log live about as long, and share one copy: memory of its own for each would cost more than to read it. */
function detached(entries: readonly Entry[]): readonly Entry[] {
  const carriers: { data: Uint8Array }[] = entries.filter((entry) => "data" in entry);
  const memory = new Uint8Array(carriers.reduce((bytes, { data }) => bytes + data.length, 0));
  let at = 0;
  for (const carrier of carriers) {
    memory.set(carrier.data, at);
    carrier.data = memory.subarray(at, (at += carrier.data.length));
  }
  return entries;
}

export const SNAPSHOT = objectOf<Snapshot>({
  index: COUNT,
  term: COUNT,
  configuration: CONFIGURATION,
  entries: ENTRIES,
});

export const BODY = variantsOf<Body>({
  append: { after: POSITION, entries: ENTRIES, commit: COUNT },
  appended: { index: COUNT },
  rejected: { index: COUNT, hint: POSITION },
  heartbeat: { commit: COUNT, round: COUNT, rests: FLAG },
  heartbeatReply: { round: COUNT },
  read: { id: COUNT, isPatient: FLAG },
  readReply: { id: COUNT, index: COUNT },
  propose: { proposal: objectOf<BodyOf<"propose">["proposal"]>({ type: wordOf(["command", "snapshot"]), data: DATA }) },
  preVote: { last: POSITION },
  preVoteReply: { isGranted: FLAG },
  vote: { last: POSITION, isTransfer: FLAG },
  voteReply: { isGranted: FLAG, silentMs: COUNT },
  chunk: { part: SNAPSHOT, offset: COUNT, total: COUNT },
  chunkReply: { index: COUNT, offset: COUNT },
  timeoutNow: {},
  transfer: { heir: NAME },
  wake: {},
});

/** For what is rare: the roster's commands, and operators' questions. */
export function toJson(value: unknown): Uint8Array {
  return Buffer.from(JSON.stringify(value));
}

/** @throws SyntaxError */
export function fromJson(bytes: Uint8Array): unknown {
  return JSON.parse(Buffer.from(bytes).toString());
}
