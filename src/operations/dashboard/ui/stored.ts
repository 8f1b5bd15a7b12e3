import { effect, type Signal, signal } from "@preact/signals";

/** A text that this browser keeps for all tabs of this dashboard. Where storage is forbidden it lasts as long as the page. */
export function stored(name: string): Signal<string> {
  const key = `fractal-tree ${location.pathname.replace(/\/$/, "")} ${name}`;
  try {
    const text = signal(localStorage.getItem(key) ?? "");
    effect(() => localStorage.setItem(key, text.value));
    addEventListener("storage", (event) => {
      if (event.key === key) text.value = event.newValue ?? "";
    });
    return text;
  } catch {
    return signal("");
  }
}
