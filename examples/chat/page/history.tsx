/** The latest steps of a conversation, from the actor's stored history. */
import { useSelector } from "@xstate/react";
import { type ReactNode, useEffect, useState } from "react";
import type { ChatRef } from "./client.js";

interface Step {
  readonly revision: number;
  readonly atMs: number;
  readonly source: string;
  readonly event: { readonly type: string };
  readonly value: string | { readonly busy: string };
}

const SHOWN = 50;

export function History({ chat }: { readonly chat: ChatRef }): ReactNode {
  const revision = useSelector(chat, (snapshot) => snapshot.revision);
  const [steps, setSteps] = useState<readonly Step[]>([]);
  useEffect(() => {
    const left = new AbortController();
    fetch(`/history/${encodeURIComponent(chat.id)}/${Math.max(0, revision - SHOWN)}`, { signal: left.signal })
      .then((response) => response.json())
      .then(setSteps)
      .catch(() => {}); // The list stays as it is until the next revision.
    return () => left.abort();
  }, [chat, revision]);

  return (
    <aside aria-label="History">
      <h2>Committed steps</h2>
      <ol>
        {steps.toReversed().map((step) => (
          <li key={step.revision}>
            <span className="revision">{step.revision}</span>
            <span>
              <strong>{causeOf(step)}</strong> → {typeof step.value === "string" ? step.value : step.value.busy}
            </span>
            <time>{new Date(step.atMs).toLocaleTimeString([], { hourCycle: "h23" })}</time>
          </li>
        ))}
      </ol>
    </aside>
  );
}

function causeOf({ source, event: { type } }: Step): string {
  if (source === "invocation") return type.startsWith("xstate.error") ? "error" : "result";
  return source === "caller" ? type : source;
}
