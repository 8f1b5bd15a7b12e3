/** The page's one stream. It is read by `fetch`, since `EventSource` can neither send the token nor say why it was refused. */
import { batch, computed, effect, signal } from "@preact/signals";
import { PULSE_MS, type Session, type StreamEvent } from "../wire.js";
import { type Failure, isVisible, repeat, request, token } from "./api.js";
import { eventsOf } from "./events.js";
import { takeRows, tree } from "./tree.js";

const RETRY_MS = 1_000;
const SILENCE_MS = 3 * PULSE_MS;

export const session = signal<Session | null>(null);
export const failure = signal<Failure | null>(null);
const outage = signal("");

/** Why the tree on the screen may be out of date; empty while it is live. */
export const whyStale = computed(() => failure.value?.message || outage.value || tree.value.top?.row.unseen || "");

/** When the tree was last known to be live. */
export const liveAtMs = signal(0);

effect(() => {
  const left = new AbortController();
  void token.value; // a new token is tried at once
  if (isVisible.value) void repeat(() => follow(left.signal), RETRY_MS, left.signal);
  return () => left.abort();
});

async function follow(left: AbortSignal): Promise<void> {
  const over = new AbortController();
  let timer = setTimeout(() => over.abort(), SILENCE_MS);
  try {
    const response = await request({ follow: "tree" }, { signal: AbortSignal.any([left, over.signal]) });
    for await (const events of eventsOf<StreamEvent>(response)) {
      clearTimeout(timer);
      timer = setTimeout(() => over.abort(), SILENCE_MS);
      batch(() => events.forEach(take));
      if (whyStale.peek() === "" && tree.peek().top) liveAtMs.value = Date.now();
    }
  } catch (error) {
    if (!left.aborted) failure.value = error as Failure;
  }
  over.abort();
}

function take(event: StreamEvent): void {
  if (event.kind === "problem") throw new Error(event.message);
  if (event.kind === "outage") outage.value = event.why;
  else if (event.kind === "session") {
    session.value = event.session;
    outage.value = "";
  } else {
    takeRows(event);
    failure.value = null;
  }
}
