/** One conversation. All that it shows comes from the actor's snapshot and its stream. */
import { useSelector } from "@xstate/react";
import { type ReactNode, useState } from "react";
import { type ChatRef, useDraft } from "./client.js";

const SUGGESTIONS = [
  "How does this chat work?",
  "What is the weather in Lisbon?",
  "Email the plan to team@example.org",
];
/** Half of what the actor queues, which leaves room for other tabs. */
const WAITING_MAX = 5;

export function Conversation({ chat, isReady }: { readonly chat: ChatRef; readonly isReady: boolean }): ReactNode {
  const { status, context, matches, hasTag } = useSelector(chat, (snapshot) => snapshot);
  const { messages = [], queue = [], next = 0, call } = context;
  const draft = useDraft(chat, next);
  const cancel = (): void => chat.send({ type: "cancel" });
  const canAsk = isReady && status === "active" && queue.length < WAITING_MAX;

  return (
    <main>
      <div className="scroll">
        {status === "failed" && <p className="welcome">This conversation is not available.</p>}
        {canAsk && messages.length === 0 && (
          <section className="welcome">
            <h2>What can I do for you?</h2>
            <p>The answers come from a stand-in for a model. Try one of these:</p>
            {SUGGESTIONS.map((text) => (
              <button key={text} onClick={() => chat.send({ type: "ask", text })}>
                {text}
              </button>
            ))}
          </section>
        )}
        <div className="messages" role="log">
          {messages.map(({ id, role, text }) => (
            <p key={id} className={`message ${role}`}>
              {text}
            </p>
          ))}
          {matches({ busy: "answering" }) && (
            <p className="draft" aria-hidden>
              {draft}
            </p>
          )}
          {matches({ busy: "calling" }) && <p className="tool running">Running {call?.name}…</p>}
          {matches({ busy: "approving" }) && (
            <section className="approval">
              <div>
                <strong>Send an email to {call?.argument}?</strong>
                <small>This request expires after a minute.</small>
              </div>
              <button onClick={cancel}>Deny</button>
              <button className="primary" onClick={() => chat.send({ type: "approve", next })}>
                Approve
              </button>
            </section>
          )}
          {queue.map((text, place) => (
            <p key={place} className="user queued">
              {text}
            </p>
          ))}
        </div>
      </div>
      <Composer chat={chat} canAsk={canAsk}>
        {hasTag("busy") && (
          <button type="button" onClick={cancel}>
            Stop
          </button>
        )}
      </Composer>
    </main>
  );
}

function Composer(props: {
  readonly chat: ChatRef;
  readonly canAsk: boolean;
  readonly children: ReactNode;
}): ReactNode {
  const [text, setText] = useState("");
  const [failure, setFailure] = useState<string | null>(null);
  const ask = (): void => {
    setText("");
    setFailure(null);
    props.chat.request({ type: "ask", text }).catch(() => setFailure(`“${text}” could not be confirmed.`));
  };

  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        ask();
      }}
    >
      {failure !== null && <p role="alert">{failure}</p>}
      <input
        aria-label="Message"
        placeholder="Write a message"
        autoComplete="off"
        maxLength={1_000}
        value={text}
        onChange={(event) => setText(event.target.value)}
      />
      {props.children}
      <button className="primary" disabled={!props.canAsk || text.trim() === ""}>
        Send
      </button>
    </form>
  );
}
