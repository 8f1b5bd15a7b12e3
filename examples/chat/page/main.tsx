/** The page's frame: the list of conversations, the connection's status, and the conversation that the URL names. */
import { useSelector } from "@xstate/react";
import { type ReactNode, StrictMode, useState, useSyncExternalStore } from "react";
import { createRoot } from "react-dom/client";
import type { User } from "../site.js";
import { client } from "./client.js";
import { Conversation } from "./conversation.js";
import { History } from "./history.js";

const STATUS = { connecting: "Connecting", connected: "Live", reconnecting: "Reconnecting", closed: "Offline" };

const user = (await (await fetch("/session", { method: "POST" })).json()) as User;
const newLink = (): string => `#${user.id}/${crypto.getRandomValues(new Uint32Array(2)).join("")}`;
if (location.hash === "") location.replace(newLink());

function onHashChange(changed: () => void): () => void {
  addEventListener("hashchange", changed);
  return () => removeEventListener("hashchange", changed);
}

function App(): ReactNode {
  const id = useSyncExternalStore(onHashChange, () => location.hash.slice(1));
  const chat = client.ref("chat", id, { create: true });
  const chats = useSelector(client.ref("inbox", user.id, { create: true }), ({ context }) => context.chats);
  const status = useSelector(client, (connection) => connection.status);
  const [panel, setPanel] = useState<"chats" | "history" | null>(null);
  const toggle = (name: typeof panel) => ({
    "aria-expanded": panel === name,
    onClick: () => setPanel(panel === name ? null : name),
  });

  return (
    <div className="app" data-panel={panel}>
      <nav aria-label="Conversations" onClick={() => panel === "chats" && setPanel(null)}>
        <p className="brand">Durable chat</p>
        <button onClick={() => location.assign(newLink())}>New conversation</button>
        {chats?.map((each) => (
          <a key={each.id} href={`#${each.id}`} aria-current={each.id === id ? "page" : undefined}>
            {each.title}
          </a>
        ))}
      </nav>
      <header>
        <button className="menu" {...toggle("chats")}>
          Chats
        </button>
        <h1>{chats?.find((each) => each.id === id)?.title ?? "New conversation"}</h1>
        <span className={`status ${status}`} role="status">
          {STATUS[status]}
        </span>
        <button {...toggle("history")}>History</button>
      </header>
      <Conversation key={id} chat={chat} isReady={chats !== undefined} />
      {panel === "history" && <History key={`history of ${id}`} chat={chat} />}
    </div>
  );
}

createRoot(document.querySelector("#root") as Element).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
