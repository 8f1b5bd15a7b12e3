/** How each message of a child travels; see `down-formats.ts`. */
import type { MessageFormats } from "./down-formats.js";
import {
  countFailureDetails,
  countProvenance,
  NOTHING,
  readEpoch,
  readId,
  readMeta,
  readOrigin,
  readTarget,
  readText,
  writeEpoch,
  writeFailure,
  writeFailureDetails,
  writeMeta,
  writeProvenance,
  writeText,
} from "./fields.js";
import type { CompleteCommand, UpMessage } from "./messages.js";
import { TEXT_BYTES_MAX } from "./writer.js";
import { payloadBytes } from "./payload.js";

/** Headers of a text and a payload, and a flag. */
const COMPLETION_REST_BYTES = 2 * 5 + 1;

export const UP_FORMATS: MessageFormats<UpMessage> = {
  "ack.frame": { write() {}, read: (_, seq) => ({ kind: "ack.frame", seq }) },

  "ack.shutdown": { write() {}, read: (_, seq) => ({ kind: "ack.shutdown", seq }) },

  "status.report": {
    optionals: ({ children, profile }) => (profile > 0 ? 2 : Number(children > 0)),
    write(writer, message, optionals) {
      writer.int(message.nextInMs);
      writer.int(message.localHealth);
      writer.int(message.state);
      writer.int(message.reasons);
      writer.int(message.running);
      writer.int(message.queued);
      writer.int(message.nodes);
      writer.int(message.available);
      writer.int(message.syncVersion);
      writer.int(message.progress);
      if (optionals > 0) writer.int(message.children);
      if (optionals > 1) writer.int(message.profile);
    },
    read: (reader, seq, optionals) => ({
      kind: "status.report",
      seq,
      nextInMs: reader.uint(),
      localHealth: reader.uint(),
      state: reader.uint(),
      reasons: reader.uint(),
      running: reader.uint(),
      queued: reader.uint(),
      nodes: reader.uint(),
      available: reader.uint(),
      syncVersion: reader.uint(),
      progress: reader.uint(),
      children: optionals > 0 ? reader.uint() : 0,
      profile: optionals > 1 ? reader.uint() : 0,
    }),
  },

  "status.progress": {
    write(writer, message) {
      writer.text(message.commandId);
      writer.bin(message.value);
    },
    read: (reader, seq) => ({ kind: "status.progress", seq, commandId: readId(reader), value: reader.bin() }),
  },

  "status.leaving": {
    write: (writer, { reason }) => writeText(writer, reason),
    read: (reader, seq) => ({ kind: "status.leaving", seq, reason: readText(reader) }),
  },

  "status.syncRequest": {
    write: (writer, { version }) => writer.int(version),
    read: (reader, seq) => ({ kind: "status.syncRequest", seq, version: reader.uint() }),
  },

  "status.request": {
    optionals: countProvenance,
    write(writer, message, optionals) {
      writer.text(message.requestId);
      writer.text(message.name);
      writer.bin(payloadBytes(message.input));
      writer.int(message.deadlineMs);
      writeMeta(writer, message.meta);
      writeProvenance(writer, message, optionals);
    },
    read: (reader, seq, optionals) => ({
      kind: "status.request",
      seq,
      requestId: readId(reader),
      name: readId(reader),
      input: reader.bin(),
      deadlineMs: reader.uint(),
      meta: readMeta(reader),
      origin: optionals > 0 ? readOrigin(reader) : null,
      urgent: optionals > 1 && reader.bool(),
    }),
  },

  "status.call": {
    optionals: countProvenance,
    write(writer, message, optionals) {
      writer.text(message.requestId);
      writer.text(message.path);
      writer.text(message.name);
      writer.bin(payloadBytes(message.input));
      writer.int(message.deadlineMs);
      writer.bool(message.idempotent);
      writeMeta(writer, message.meta);
      writeProvenance(writer, message, optionals);
    },
    read: (reader, seq, optionals) => ({
      kind: "status.call",
      seq,
      requestId: readId(reader),
      path: readTarget(reader),
      name: readId(reader),
      input: reader.bin(),
      deadlineMs: reader.uint(),
      idempotent: reader.bool(),
      meta: readMeta(reader),
      origin: optionals > 0 ? readOrigin(reader) : null,
      urgent: optionals > 1 && reader.bool(),
    }),
  },

  "status.cancelRequest": {
    write: (writer, { requestId }) => writer.text(requestId),
    read: (reader, seq) => ({ kind: "status.cancelRequest", seq, requestId: readId(reader) }),
  },

  "status.data": {
    write: (writer, { data }) => writer.bin(data),
    read: (reader, seq) => ({ kind: "status.data", seq, data: reader.bin() }),
  },

  "status.incidents": {
    write: (writer, { data }) => writer.bin(data),
    read: (reader, seq) => ({ kind: "status.incidents", seq, data: reader.bin() }),
  },

  "error.command": {
    optionals: countFailureDetails,
    write(writer, message, optionals) {
      writer.text(message.commandId);
      writeFailure(writer, message);
      writeFailureDetails(writer, message, optionals);
    },
    read: (reader, seq, optionals) => ({
      kind: "error.command",
      seq,
      commandId: readId(reader),
      status: reader.uint(),
      code: readId(reader),
      message: readText(reader),
      handlerCode: readText(reader),
      retryable: optionals > 0 && reader.bool(),
      details: optionals > 1 ? reader.bin() : NOTHING,
      direct: optionals > 2 && reader.bool(),
    }),
  },

  "error.fenced": {
    write(writer, message) {
      writer.text(message.boot);
      writeEpoch(writer, message.epoch);
    },
    read: (reader, seq) => ({ kind: "error.fenced", seq, boot: readId(reader), epoch: readEpoch(reader) }),
  },

  "error.unsupported": {
    write(writer, message) {
      writer.int(message.type);
      writer.int(message.unknownKind);
    },
    read: (reader, seq) => ({ kind: "error.unsupported", seq, type: reader.uint(), unknownKind: reader.uint() }),
  },

  "error.node": {
    write(writer, message) {
      writeText(writer, message.reason);
      writer.bool(message.dependencyDown);
    },
    read: (reader, seq) => ({ kind: "error.node", seq, reason: readText(reader), dependencyDown: reader.bool() }),
  },

  "error.duplicate": {
    write: (writer, { boot }) => writer.text(boot),
    read: (reader, seq) => ({ kind: "error.duplicate", seq, boot: readId(reader) }),
  },

  "error.session": {
    write: (writer, { session }) => writer.text(session),
    read: (reader, seq) => ({ kind: "error.session", seq, session: readId(reader) }),
  },

  "error.connect": {
    write(writer, message) {
      writer.text(message.callerBoot);
      writer.int(message.attempt);
      writeText(writer, message.reason);
    },
    read: (reader, seq) => ({
      kind: "error.connect",
      seq,
      callerBoot: readId(reader),
      attempt: reader.uint(),
      reason: readText(reader),
    }),
  },

  "ready.announce": {
    write(writer, message) {
      writer.text(message.treeId);
      writer.text(message.childBoot);
      writer.int(message.attempt);
      writeEpoch(writer, message.epoch);
      writeEpoch(writer, message.parentEpoch);
      writer.int(message.versionMin);
      writer.int(message.versionMax);
    },
    read: (reader, seq) => ({
      kind: "ready.announce",
      seq,
      treeId: readId(reader),
      childBoot: readId(reader),
      attempt: reader.uint(),
      epoch: readEpoch(reader),
      parentEpoch: readEpoch(reader),
      versionMin: reader.uint(),
      versionMax: reader.uint(),
    }),
  },

  "ready.subtree": {
    write: (writer, { state }) => writer.int(state),
    read: (reader, seq) => ({ kind: "ready.subtree", seq, state: reader.uint() }),
  },

  "ready.session": {
    write(writer, message) {
      writer.text(message.callerBoot);
      writer.int(message.attempt);
      writer.text(message.session);
      writer.int(message.window);
    },
    read: (reader, seq) => ({
      kind: "ready.session",
      seq,
      callerBoot: readId(reader),
      attempt: reader.uint(),
      session: readId(reader),
      window: reader.uint(),
    }),
  },

  "complete.command": {
    optionals: ({ direct }) => (direct === true ? 1 : 0),
    write(writer, message, optionals) {
      writer.text(message.commandId);
      writer.bin(payloadBytes(message.output));
      if (optionals > 0) writer.bool(true);
    },
    read: (reader, seq, optionals) => ({
      kind: "complete.command",
      seq,
      commandId: readId(reader),
      output: reader.bin(),
      direct: optionals > 0 && reader.bool(),
    }),
  },

  "complete.shutdown": { write() {}, read: (_, seq) => ({ kind: "complete.shutdown", seq }) },
};

/** What the fields take at most, bytes. */
export function estimateCompletion({ commandId, output }: CompleteCommand): number {
  return commandId.length * TEXT_BYTES_MAX + output.length + COMPLETION_REST_BYTES;
}
