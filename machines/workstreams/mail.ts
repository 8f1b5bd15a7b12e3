/** Messages between streams. A plain one is for the attempt that runs; a durable one stays until its reader has saved or ended (WG7). */
import type { Attempt, Desk, Stream, StreamName } from "./desk.js";
import { forgive } from "./guardian.js";
import { refuse, refuseLarge, refuseUnknownStream } from "./refusals.js";
import type { FieldsOf, Letter, Refused, WorkstreamMessage } from "./requests.js";
import { hasResult, isLost } from "./workstream.js";

/** Answers who gets it. */
export function send(
  desk: Desk,
  { group, id: from }: { readonly group: string; readonly id: string | null },
  { to, body, isDurable }: Letter,
): readonly string[] | Refused {
  const refused = refuseLarge(desk, "the message", body) ?? (to === null ? null : refuseUnknownStream(desk, group, to));
  if (refused !== null) return refused;
  const addressed =
    to === null ? desk.streams(group).filter(({ id }) => id !== from) : [desk.stream({ group, id: to })];
  const readers = addressed.filter((stream) =>
    isDurable ? !hasResult(stream) && !isLost(stream) : stream.token !== null,
  );
  if (to !== null && readers.length === 0) {
    const rule = "a plain message needs a stream that runs, a durable one a stream that has not ended";
    return refuse("NOT_RECEIVING", `stream ${to} is ${addressed[0]?.state}: ${rule}`);
  }
  const full = readers.find((reader) => desk.size(mailboxOf(reader)) >= desk.limits.messagesMax);
  if (full !== undefined) {
    const remedy = "it must receive them, and save after durable ones; or raise workstreams.messagesMax";
    return refuse("MAILBOX_FULL", `${desk.limits.messagesMax} messages are kept for ${full.id}: ${remedy}`);
  }
  const number = desk.facts.token();
  if (readers.length > 0)
    desk.set("messages", String(number), { number, from, body, isDurable } satisfies WorkstreamMessage);
  if (readers.length > 0) desk.set("readers", String(number), readers.length);
  for (const reader of readers) post(desk, reader, { number, isDurable });
  return readers.map(({ id }) => id);
}

/** What a mailbox has of a message: the body of a broadcast is kept once. */
type Slip = Pick<WorkstreamMessage, "number" | "isDurable">;

function post(desk: Desk, reader: Stream, slip: Slip): void {
  desk.set(mailboxOf(reader), String(slip.number), slip);
  const attempt = desk.attempt(reader.token);
  if (attempt?.isReceiving !== true) return;
  forgive(desk, attempt);
  desk.changeAttempt(attempt, { isReceiving: false });
  desk.touched.add(attempt.group);
  desk.inform(attempt, { type: "attempt.mailed" });
}

/** The message stays until the reader asks for a later one: a wait that was given up loses nothing. */
export function receive(
  desk: Desk,
  attempt: Attempt,
  { read, isWaiting }: FieldsOf<"attempt.receive">,
): WorkstreamMessage | null {
  dropMail(desk, attempt, ({ number, isDurable }) => number <= read && !isDurable);
  const next = desk.values<Slip>(mailboxOf(attempt)).find(({ number }) => number > read);
  const isReceiving = isWaiting && next === undefined;
  desk.isWaitGivenUp = attempt.isReceiving && !isWaiting;
  const isPolling = next === undefined && (attempt.isPolling || desk.isWaitGivenUp);
  if (isReceiving !== attempt.isReceiving || isPolling !== attempt.isPolling) {
    desk.changeAttempt(attempt, { isReceiving, isPolling });
    desk.touched.add(attempt.group);
  }
  if (next === undefined) return null;
  for (const each of desk.attempts(attempt.group)) forgive(desk, each);
  return desk.get("messages", String(next.number)) as WorkstreamMessage;
}

export function dropMail(desk: Desk, name: StreamName, isDone: (slip: Slip) => boolean): void {
  for (const [key, slip] of desk.rows<Slip>(mailboxOf(name))) {
    if (!isDone(slip)) continue;
    const readers = Number(desk.get("readers", key)) - 1;
    desk.delete(mailboxOf(name), key);
    desk.set("readers", key, readers === 0 ? undefined : readers);
    if (readers === 0) desk.delete("messages", key);
  }
}

/** Drops what these streams have left unread, and what earlier decisions had no room to drop. */
export function closeMailboxes(desk: Desk, streams: readonly StreamName[]): void {
  for (const { group, id } of streams) desk.set("unread", mailboxOf({ group, id }), { group, id });
  for (const [key, name] of desk.rows<StreamName>("unread")) {
    if (desk.putsOff("unread")) return;
    dropMail(desk, name, () => true);
    desk.delete("unread", key);
  }
}

function mailboxOf({ group, id }: StreamName): string {
  return `mail ${group} ${id}`;
}
