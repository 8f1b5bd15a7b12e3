/**
 * The ten COORD_* messages and their kinds. `docs/reference/protocol.md` is the normative text; this file is its types.
 *
 * Field order on the wire is the order of the layouts in `layouts.ts`.
 */
import type { Epoch } from "../../../machines/node/epoch.js";
import type { Payload } from "./payload.js";

/** Versions that this implementation speaks. */
export const PROTOCOL_VERSION_MIN = 1;
export const PROTOCOL_VERSION_MAX = 3;
/** From this version on a peer says who made a call, and takes calls for nodes elsewhere. */
export const VERSION_WITH_ORIGINS = 2;
/** From this version on a peer checks the ticket requests that it relays, and takes direct calls. */
export const VERSION_WITH_ROUTES = 3;

/** Message types: down 1 to 5, up 6 to 10. */
export const Type = {
  INIT: 1,
  COMMAND: 2,
  SYNC: 3,
  HEARTBEAT: 4,
  SHUTDOWN: 5,
  ACK: 6,
  STATUS: 7,
  ERROR: 8,
  READY: 9,
  COMPLETE: 10,
} as const;

/** User headers that travel with a command, for example a `traceparent`. */
export type Meta = Readonly<Record<string, string>>;

/** Who made a call, and what led to it. */
export interface Origin {
  /**
   * The path of the node that made the call: of a command from the root, of what goes up below its sender, whom an empty one
   * means. Null when a node on the way spoke a version that does not say.
   */
  readonly caller: string | null;
  /** The id of the first of the calls that led to this one, or its own. */
  readonly correlationId: string;
  /** Calls that led to this one, each made by the handler of the one before. */
  readonly hops: number;
}

/** Lets one caller call one operation of one direct group until a time on the issuer's clock. */
export interface Ticket {
  readonly name: string;
  readonly expiresAtMs: number;
  readonly signature: Uint8Array;
}

/** What every message that carries a call has. */
interface CallFields {
  readonly name: string;
  readonly input: Payload;
  /** Time left, milliseconds, recomputed at every hop. */
  readonly deadlineMs: number;
  readonly meta: Meta | null;
  /** Null: the sender itself made the call, and none led to it. */
  readonly origin: Origin | null;
  /** It goes before others, and is taken when there is no room for them. */
  readonly urgent: boolean;
}

/** What every answer that can report a failure has. */
interface AnswerFields {
  /** Index in `STATUSES`. */
  readonly status: number;
  readonly code: string;
  readonly message: string;
  readonly handlerCode: string;
  /** The same call may succeed later. */
  readonly retryable: boolean;
  /** What the handler told about its failure, a payload. */
  readonly details: Uint8Array;
  /** The target offers a direct route for this operation. */
  readonly direct?: boolean;
}

/** What every message has by which a node first meets another. */
interface HandshakeFields {
  /** The sender reports itself, and the messages that it receives, to an inspector. */
  readonly inspected?: boolean;
}

/** The fields of each kind that travels down. */
interface DownFields {
  /** A starting parent calls the children that are there; also sent to one child whose session it does not know. */
  "init.probe": HandshakeFields & {
    readonly treeId: string;
    readonly parentBoot: string;
    readonly parentEpoch: Epoch;
    readonly versionMin: number;
    readonly versionMax: number;
  };

  /** Opens a session; the answer to one attempt of READY.announce. */
  "init.open": HandshakeFields & {
    readonly treeId: string;
    readonly parentBoot: string;
    readonly parentEpoch: Epoch;
    /** The boot id that this grant is for: another process at the same path ignores it. */
    readonly childBoot: string;
    readonly attempt: number;
    readonly session: string;
    /** The child's epoch for as long as it lives. */
    readonly epoch: Epoch;
    readonly version: number;
    readonly broadcastSession: string;
    /** The broadcast sequence starts after this number. */
    readonly broadcastSeq: number;
    readonly initBudgetMs: number;
    readonly nextInMs: number;
    readonly syncVersion: number;
    /** The parent starts it again when it ends: it does not recover by itself. */
    readonly owned: boolean;
    /** From a direct pool: the secret with which the member verifies tickets. Empty or absent otherwise. */
    readonly ticketKey?: Uint8Array;
    /** With `ticketKey`: the pool's monotonic time, by which tickets expire. */
    readonly ticketClockMs?: number;
  };

  /** A caller asks a member for a direct session. */
  "init.connect": HandshakeFields &
    Ticket & {
      readonly callerBoot: string;
      /** Grows with each session that this process asks for; READY.session repeats it. */
      readonly attempt: number;
    };

  /** Presents the ticket for the calls that follow in this direct session. */
  "command.ticket": Ticket;

  /** Why the process with this boot id gets no session; it may go on announcing itself. */
  "init.refuse": {
    readonly boot: string;
    readonly reason: string;
  };

  "command.run": CallFields & {
    readonly commandId: string;
    /** Path below the receiver, or empty for the receiver itself. */
    readonly target: string;
    readonly idempotent: boolean;
    readonly minSyncVersion: number;
  };

  "command.cancel": {
    readonly commandId: string;
  };

  /** The answer to STATUS.request. */
  "command.reply": AnswerFields & {
    readonly requestId: string;
    readonly output: Payload;
  };

  "sync.full": {
    readonly version: number;
    readonly document: Uint8Array;
  };

  "heartbeat.beat": {
    /** Promise of the next sign of life, milliseconds. */
    readonly nextInMs: number;
    readonly localHealth: number;
  };

  /** Carries nothing but the frame's header: acknowledgement and credit. */
  "heartbeat.ack": object;

  /** Acknowledges many children at once. */
  "heartbeat.acks": {
    /** Sessions, each before the number that a frame of it would acknowledge. */
    readonly acks: readonly (string | number)[];
  };

  "heartbeat.unsupported": {
    readonly type: number;
    readonly unknownKind: number;
  };

  /** Stop this subtree. */
  "shutdown.stop": {
    readonly remainingMs: number;
    readonly reason: string;
  };

  /** The parent goes; children of others follow their orphan policy. */
  "shutdown.leaving": {
    readonly reason: string;
  };

  /** The process with this boot id was superseded. */
  "shutdown.fenced": {
    readonly boot: string;
    readonly epoch: Epoch;
  };

  /** The process with this boot id is refused: too many takeovers of its path. */
  "shutdown.duplicate": {
    readonly boot: string;
  };
}

/** The fields of each kind that travels up. */
interface UpFields {
  "ack.frame": object;

  "ack.shutdown": object;

  /** How the sender and its subtree are, and its promise of the next sign of life. */
  "status.report": {
    readonly nextInMs: number;
    readonly localHealth: number;
    /** Index in `STATES`. */
    readonly state: number;
    /** Bits: 1 children, 2 uplink, 4 draining, 8 leaving. */
    readonly reasons: number;
    /** Handlers running. */
    readonly running: number;
    /** Commands queued. */
    readonly queued: number;
    /** Nodes of the subtree, the sender included. */
    readonly nodes: number;
    /** Of those, SYNCHRONIZED or DEGRADED. */
    readonly available: number;
    readonly syncVersion: number;
    /** Grows with each call that ended, and with each step that the node itself reported. */
    readonly progress: number;
    /** Children that it knows of, also those that are not there. */
    readonly children: number;
    /** Stands for its version and what it serves: see `profileNumber`. */
    readonly profile: number;
  };

  "status.progress": {
    readonly commandId: string;
    readonly value: Uint8Array;
  };

  "status.leaving": {
    readonly reason: string;
  };

  "status.syncRequest": {
    readonly version: number;
  };

  /** Asks the nearest ancestor that serves `name`. */
  "status.request": CallFields & {
    readonly requestId: string;
  };

  /** For a node that is not below the sender: over the nearest ancestor that both have. Answered as a request is. */
  "status.call": CallFields & {
    readonly requestId: string;
    /** From the root. */
    readonly path: string;
    readonly idempotent: boolean;
  };

  "status.cancelRequest": {
    readonly requestId: string;
  };

  /** Data of the child's own, for its parent. */
  "status.data": {
    readonly data: Uint8Array;
  };

  /** Incidents of the child's subtree: a payload with a list of `Incident`. */
  "status.incidents": {
    readonly data: Uint8Array;
  };

  "error.command": AnswerFields & {
    readonly commandId: string;
  };

  /** The process with this boot id was superseded as a parent. */
  "error.fenced": {
    readonly boot: string;
    readonly epoch: Epoch;
  };

  "error.unsupported": {
    readonly type: number;
    readonly unknownKind: number;
  };

  /** The sender is FAILED. */
  "error.node": {
    readonly reason: string;
    /** It lacks something that is not its own fault. */
    readonly dependencyDown: boolean;
  };

  "error.duplicate": {
    readonly boot: string;
  };

  /** A member does not know this direct session. That says nothing about the calls that were sent in it. */
  "error.session": {
    readonly session: string;
  };

  /** A member opens no direct session for this INIT.connect. */
  "error.connect": {
    readonly callerBoot: string;
    readonly attempt: number;
    readonly reason: string;
  };

  /** Opens a direct session; the answer to INIT.connect. */
  "ready.session": HandshakeFields & {
    readonly callerBoot: string;
    readonly attempt: number;
    readonly session: string;
    /** Calls that may be unanswered at one time. */
    readonly window: number;
  };

  "ready.announce": HandshakeFields & {
    readonly treeId: string;
    readonly childBoot: string;
    /** Grows with each announcement of a boot; INIT.open repeats it. */
    readonly attempt: number;
    /** Empty for a process that was granted none yet. */
    readonly epoch: Epoch;
    /** Epoch of the last parent; empty when there was none. */
    readonly parentEpoch: Epoch;
    readonly versionMin: number;
    readonly versionMax: number;
  };

  "ready.subtree": {
    readonly state: number;
  };

  "complete.command": {
    readonly commandId: string;
    readonly output: Payload;
    /** The target offers a direct route for this operation. */
    readonly direct?: boolean;
  };

  "complete.shutdown": object;
}

type Fields = DownFields & UpFields;

interface Envelope<Kind> {
  readonly kind: Kind;
  /** Above 0: place in the unicast sequence. Below 0: place in the broadcast sequence. 0: unsequenced. */
  seq: number;
}

type MessageOf<Kind extends keyof Fields> = Kind extends unknown ? Envelope<Kind> & Fields[Kind] : never;

export type DownMessage = MessageOf<keyof DownFields>;
export type UpMessage = MessageOf<keyof UpFields>;
export type Message = DownMessage | UpMessage;

export type InitProbe = MessageOf<"init.probe">;
export type InitOpen = MessageOf<"init.open">;
export type InitConnect = MessageOf<"init.connect">;
export type CommandRun = MessageOf<"command.run">;
export type CommandReply = MessageOf<"command.reply">;
export type SyncFull = MessageOf<"sync.full">;
export type HeartbeatAcks = MessageOf<"heartbeat.acks">;
export type StatusReport = MessageOf<"status.report">;
export type StatusRequest = MessageOf<"status.request">;
export type StatusCall = MessageOf<"status.call">;
export type ErrorCommand = MessageOf<"error.command">;
export type ErrorFenced = MessageOf<"error.fenced">;
export type ErrorNode = MessageOf<"error.node">;
export type ErrorDuplicate = MessageOf<"error.duplicate">;
export type ReadySession = MessageOf<"ready.session">;
export type ReadyAnnounce = MessageOf<"ready.announce">;
export type CompleteCommand = MessageOf<"complete.command">;

/** A message of a type or kind that this version does not know: answered with "unsupported", never an error. */
export interface UnknownMessage {
  readonly kind: "unknown";
  readonly seq: number;
  readonly type: number;
  readonly unknownKind: number;
}

/** One publish: what a turn of the event loop produced for one peer. */
export interface Frame {
  readonly version: number;
  /** Session id; on `all` the broadcast session id; empty before a session (INIT.probe, INIT.open, READY.announce, fencing). */
  readonly session: string;
  /** Every unicast sequence number up to this one was received. */
  readonly ack: number;
  /** Every broadcast sequence number up to this one was received; up frames only. */
  readonly broadcastAck: number;
  /** How many commands (or upward requests) of this session the sender of the frame takes in all. */
  readonly credit: number;
  readonly messages: readonly (Message | UnknownMessage)[];
  /** By its sender's monotonic clock, milliseconds; undefined where nobody needs to know, and from older programs. */
  readonly writtenAtMs?: number | undefined;
}

/** `state` of STATUS.report and READY.subtree. */
export const STATES = ["DISCONNECTED", "CONNECTING", "SYNCHRONIZED", "DEGRADED", "FAILED"] as const;

/** `ErrorCommand.status` and `CommandReply.status`. */
export const STATUSES = ["completed", "failed", "cancelled", "timedOut", "notStarted", "unknown"] as const;

export const REASON_CHILDREN = 1;
export const REASON_UPLINK = 2;
/** It takes no new commands for itself. */
export const REASON_DRAINING = 4;
/** Nor any for what is below it. */
export const REASON_LEAVING = 8;
/** An operator holds it: commands wait there. */
export const REASON_HELD = 16;
