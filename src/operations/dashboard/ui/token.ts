/**
 * The token that requests carry. An _offered_ token comes from a link or is pasted. It replaces the stored one only when the
 * server accepts it, because an old link would otherwise lock all tabs out.
 */
import { batch, computed, effect, type ReadonlySignal, signal } from "@preact/signals";
import { route, setQuery } from "./router.js";
import { stored } from "./stored.js";

const kept = stored("token");
const offered = signal("");

export const token: ReadonlySignal<string> = computed(() => offered.value || kept.value);

/** Drops the characters that no token has: with some of them, `fetch` would send no request at all. */
export function offerToken(given: string): void {
  const text = given.replaceAll(/[^!-~]/g, "");
  if (kept.peek() === "") kept.value = text;
  else offered.value = text;
}

/** Keeps or drops the offered token, by the answer to a request that has carried `sent`. */
export function judgeToken(sent: string, { ok, status }: Response): void {
  if (sent === "" || sent !== offered.peek() || !(ok || status === 401)) return;
  batch(() => {
    if (ok) kept.value = sent;
    offered.value = "";
  });
}

// The token leaves the address bar, so that links can be shared and screens shown.
effect(() => {
  const given = route.value.query["token"];
  if (given === undefined) return;
  offerToken(given);
  setQuery({ token: "" });
});
