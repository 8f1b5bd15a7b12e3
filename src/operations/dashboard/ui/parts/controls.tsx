/** Controls that keep their value in the URL's query, and dialogs. */
import { computed, signal } from "@preact/signals";
import type { VNode } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import { route, setQuery } from "../router.js";
import type { Parent } from "./layout.js";

/** The key `/` leads here. Typing removes the names in `resets` from the query. */
export function Filter({
  label,
  name = "q",
  resets = [],
}: {
  label: string;
  name?: string;
  resets?: readonly string[];
}) {
  return (
    <input
      type="search"
      aria-label={label}
      placeholder={label}
      spellcheck={false}
      value={route.value.query[name] ?? ""}
      onInput={({ currentTarget }) =>
        setQuery({ ...Object.fromEntries(resets.map((each) => [each, ""])), [name]: currentTarget.value })
      }
    />
  );
}

/** `options` are labels by value; the value "" is the default. */
export function Choice({
  label,
  name,
  options,
}: {
  label: string;
  name: string;
  options: Readonly<Record<string, string>>;
}) {
  const chosen = route.value.query[name] ?? "";
  return (
    <div class="choice" role="group" aria-label={label}>
      {Object.entries(options).map(([value, text]) => (
        <button key={value} aria-pressed={value === chosen} onClick={() => setQuery({ [name]: value })}>
          {text}
        </button>
      ))}
    </div>
  );
}

const blockers = signal(0);

/** True while the screen does not yet show what an action would change. */
export const areActionsBlocked = computed(() => blockers.value > 0);

export function useBlockedActions(isBlocking: boolean): void {
  useLayoutEffect(() => {
    if (!isBlocking) return undefined;
    blockers.value += 1;
    return () => void (blockers.value -= 1);
  }, [isBlocking]);
}

/** The open dialog. The frame draws it, so that it outlasts the row whose button opened it. */
export const dialog = signal<VNode | null>(null);
addEventListener("hashchange", () => (dialog.value = null));

export function Dialog({ title, children }: Parent & { title: string }) {
  const element = useRef<HTMLDialogElement>(null);
  const own = dialog.peek();
  useLayoutEffect(() => element.current?.showModal(), [own]);
  // The event comes a frame late, when the next dialog may be open.
  const closed = (): void => void (element.current?.open === false && (dialog.value = null));
  return (
    <dialog ref={element} aria-label={title} onClose={closed}>
      <div class="stack">
        <h2>{title}</h2>
        {children}
      </div>
    </dialog>
  );
}

/** The buttons of a dialog, after the one that closes it. */
export function DialogButtons({ children }: Parent) {
  return (
    <footer class="row">
      <button type="button" onClick={({ currentTarget }) => currentTarget.closest("dialog")?.close()}>
        Close
      </button>
      {children}
    </footer>
  );
}
