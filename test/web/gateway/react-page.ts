/** The page that `page.test.ts` bundles: a React component on a durable actor. */
import { useSelector } from "@xstate/react";
import { createElement, type ReactNode, StrictMode, useEffect, useState } from "react";
import { createRoot } from "react-dom/client";
import { connectActors } from "../../../src/browser.js";
import type { ChatGateway } from "./stage.js";

declare const document: { getElementById(id: string): never };
declare const GATEWAY_URL: string;

const client = connectActors<ChatGateway>(GATEWAY_URL, { headers: () => ({ authorization: "ann" }) });

function Chat(): ReactNode {
  const ref = client.ref("chat", "ann/page", { create: true });
  const status = useSelector(client, (connection) => connection.status);
  const notes = useSelector(ref, ({ context }) => context.notes?.length);
  const isBusy = useSelector(ref, (snapshot) => snapshot.hasTag("busy"));
  const [draft, setDraft] = useState("");
  useEffect(() => ref.on("token", ({ text }) => setDraft((before) => before + text)).unsubscribe, [ref]);
  const onClick = (): void => ref.send({ type: "note", value: 1 });
  return createElement("button", { onClick }, `${status} ${notes} ${isBusy ? "busy" : "idle"} [${draft}]`);
}

createRoot(document.getElementById("root")).render(createElement(StrictMode, null, createElement(Chat)));
