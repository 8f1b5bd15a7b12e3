/** The names by which a node that only passes a stream on recognizes its calls. `streams/packet.ts` has the protocol. */

/** The header of a call that opens a stream. */
export const STREAM_HEADER = "ft-stream";

/** The built-in operation that carries the chunks. It needs no permission, because only a stream's random id gives it an effect. */
export const STREAM_EXCHANGE = "ft.node.stream";

/** How many of these calls one caller has unanswered at one process. */
export const EXCHANGES_MAX = 8;

/** The header of such a call that names its target's process, which a successor may already have followed at its path. */
export const BOOT_HEADER = "ft-boot";
