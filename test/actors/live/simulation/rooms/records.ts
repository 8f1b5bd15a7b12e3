/** What users of rooms could have observed in a run. Times are virtual milliseconds, and infinite if they never came. */
import type { RoomChange, RoomMember } from "../../../../../src/app.js";

export const QUEUE_MAX = 4;

/** One start of a live actor that joins rooms. */
export interface Guest {
  readonly id: string;
  readonly replica: string;
  readonly calledMs: number;
  /** Its replica's wall clock at the start. */
  readonly wallMs: number;
  endedMs: number;
  /** From each crash to the restart. */
  readonly backoffs: { readonly fromMs: number; toMs: number }[];
  readonly received: Received[];
}

export interface Received {
  readonly atMs: number;
  readonly room: string;
  /** Null for `room.gap`. */
  readonly broadcast: Broadcast | null;
}

export interface RoomCall {
  readonly replica: string;
  readonly room: string;
  readonly calledMs: number;
  resolvedMs: number;
}

/** A `join`, which holds until the guest's end, or its next `join` or `leave` of that room. */
export interface Join extends RoomCall {
  readonly guest: Guest;
  /** Unlike that of any other join. */
  readonly meta: number;
  next: RoomCall | null;
}

export interface Broadcast extends RoomCall {
  /** Grows with each call. */
  readonly number: number;
  readonly except: string | undefined;
}

export interface Reading extends RoomCall {
  readonly members: readonly RoomMember[];
}

export interface RoomWatch {
  readonly replica: string;
  readonly room: string;
  readonly yields: (RoomChange & { readonly atMs: number })[];
  abortedMs: number;
  endedMs: number;
}

export class RoomRecords {
  readonly guests: Guest[] = [];
  /** Of all kinds, in their order. Here a rejection also sets `resolvedMs`. */
  readonly calls: RoomCall[] = [];
  readonly joins: Join[] = [];
  readonly broadcasts: Broadcast[] = [];
  readonly readings: Reading[] = [];
  readonly watches: RoomWatch[] = [];
}

/** An end is recorded a few microtasks after it has happened. */
export const INSTANT_MS = 0.01;

export function surelyHoldsUntilMs({ guest, next }: Join): number {
  return Math.min(guest.endedMs - INSTANT_MS, next?.calledMs ?? Infinity);
}

export function mayHoldUntilMs({ guest, next }: Join): number {
  return Math.min(guest.endedMs, next?.resolvedMs ?? Infinity);
}

export function nameOf({ id, replica, calledMs }: Guest): string {
  return `${id} (started in ${replica} at ${calledMs.toFixed(1)} ms)`;
}
