/** The page's connection to its actors. */
import { type ChunkPosition, connectActors } from "fractal-tree/browser";
import { useEffect, useState } from "react";
import type { Token } from "../actors.js";
import type { gateway } from "../server.js";

export const client = connectActors<typeof gateway>("/actors");

export type ChatRef = ReturnType<typeof client.ref<"chat">>;

/** Returns the streamed text of the message with this id. */
export function useDraft(chat: ChatRef, id: number | undefined): string {
  const [draft, setDraft] = useState({ message: 0, text: "" });
  // An answer starts again at offset 0 after a crash. After a gap, the committed message brings the rest.
  const add = ({ message, text }: Token, { offset, hasGap }: ChunkPosition): void =>
    setDraft((old) => (hasGap ? old : { message, text: offset === 0 ? text : old.text + text }));
  useEffect(() => chat.on("token", add).unsubscribe, [chat]);
  return draft.message === id ? draft.text : "";
}
