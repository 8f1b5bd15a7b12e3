/** Offers a machine's crash report as a file for `replayCrash`. */
import type { Payload } from "../../../observe/payloads.js";

/** `name` is the machine's path, or an actor's kind and id. Shows nothing without a report. */
export function DownloadReport({ of, name }: { readonly of: Payload | null | undefined; readonly name: string }) {
  if (of?.kind !== "shown") return null;
  return (
    <button type="button" onClick={() => save(`crash-${name.replaceAll(/[^\w.-]+/g, "_")}.json`, of.value)}>
      Download the crash report
    </button>
  );
}

function save(fileName: string, value: unknown): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([`${JSON.stringify(value, null, 2)}\n`], { type: "application/json" }));
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
}
