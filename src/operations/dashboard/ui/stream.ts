/** The page's one stream. It is read by `fetch`, since `EventSource` can neither send the token nor say why it was refused. */
import { batch, computed, effect, signal } from "@preact/signals";
import { PULSE_MS, type Session, type StreamEvent, type Viewer } from "../wire.js";
import { type Failure, isLockout, isVisible, repeat, request } from "./api.js";
import { eventsOf } from "./events.js";
import { takeServerTime } from "./clock.js";
import { token } from "./token.js";
import { forgetRows, takeRows, tree } from "./tree.js";

const RETRY_MS = 1_000;
const VIEWER_PAUSE_MS = 1_000;
const SILENCE_MS = 3 * PULSE_MS;

export const session = signal<Session | null>(null);
export const failure = signal<Failure | null>(null);
const outage = signal("");

/** Why the tree on the screen may be out of date; empty while it is live. */
export const whyStale = computed(() => failure.value?.message || outage.value || tree.value.top?.row.unseen || "");

/** When the tree was last known to be live. */
export const liveAtMs = signal(0);

/** Counts the changes of the viewer's rights. What was drawn before a change must go. */
export const rightsChanges = signal(0);

effect(() => {
  const left = new AbortController();
  void token.value; // a new token is tried at once
  if (isVisible.value) void repeat(() => follow(left.signal), RETRY_MS, left.signal);
  return () => left.abort();
});

async function follow(left: AbortSignal): Promise<void> {
  const over = new AbortController();
  let timer = setTimeout(() => over.abort(), SILENCE_MS);
  const until = AbortSignal.any([left, over.signal]);
  try {
    const response = await request({ follow: "tree" }, { signal: until });
    void repeat(() => checkViewer(over, until), VIEWER_PAUSE_MS, until);
    for await (const events of eventsOf<StreamEvent>(response)) {
      clearTimeout(timer);
      timer = setTimeout(() => over.abort(), SILENCE_MS);
      batch(() => events.forEach(take));
      if (whyStale.peek() === "" && tree.peek().top) liveAtMs.value = Date.now();
    }
  } catch (error) {
    const reason = over.signal.reason as Failure | null;
    if (!left.aborted) fail(isLockout(reason) ? (reason as Failure) : (error as Failure));
  }
  over.abort();
}

/** A stream keeps the cookies that opened it, so only a new request shows who is signed in now. A lockout ends the stream. */
async function checkViewer(stream: AbortController, until: AbortSignal): Promise<void> {
  try {
    const response = await request({ read: "viewer" }, { signal: until });
    takeServerTime(response);
    const viewer = (await response.json()) as Viewer;
    const known = session.peek();
    if (known !== null && !until.aborted) takeSession({ ...known, ...viewer });
  } catch (error) {
    if (isLockout(error as Failure)) stream.abort(error);
  }
}

function fail(error: Failure): void {
  batch(() => {
    failure.value = error;
    if (!isLockout(error)) return;
    takeSession(null);
    forgetRows();
    liveAtMs.value = 0;
  });
}

function takeSession(next: Session | null): void {
  const known = session.peek();
  const hasSameRights = rightsOf(known) === rightsOf(next);
  if (hasSameRights && known?.who === next?.who && known?.chart === next?.chart) return;
  batch(() => {
    session.value = next;
    if (known !== null && !hasSameRights) rightsChanges.value += 1;
  });
}

function rightsOf(viewer: Viewer | null): string {
  return JSON.stringify([viewer?.actions, viewer?.payloads]);
}

function take(event: StreamEvent): void {
  if (event.kind === "problem") throw new Error(event.message);
  if (event.kind === "outage") outage.value = event.why;
  else if (event.kind === "session") {
    takeSession(event.session);
    outage.value = "";
  } else {
    takeRows(event);
    failure.value = null;
  }
}
