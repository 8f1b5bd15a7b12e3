/** A button that asks before it acts, and then tells the effect or why there was none. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ActionName, ActionParams, Done } from "../../../observe/model.js";
import { act, type Failure, type Running } from "../api.js";
import { count } from "../format.js";
import { withLocalTimes } from "../format.js";
import { session } from "../stream.js";
import { areActionsBlocked, dialog, Dialog, DialogButtons } from "./controls.js";
import { Notice, type Parent } from "./layout.js";

/** The children stand in the dialog's form: what the action means, and fields. */
interface ActionProps<Name extends ActionName> extends Parent {
  readonly name: Name;
  readonly label: string;
  /** What is acted on: "task 17". */
  readonly target: string;
  /** A function makes them of the form's fields; what it throws is shown. */
  readonly params: ActionParams<Name> | ((form: FormData) => ActionParams<Name>);
  /** Disables the button. */
  readonly whyNot?: string | undefined;
  /** Whether the form ends with a field for the reason, which is added to the params. @default true */
  readonly asksReason?: boolean;
  /** Stands first in the dialog until the action begins, after which it would be out of date. */
  readonly preview?: ComponentChildren;
  /** Shows more than the effect. */
  readonly result?: (done: Done<Name>) => ComponentChildren;
}

/** Draws nothing for a person who may not use the action. */
export function ActionButton<Name extends ActionName>(props: ActionProps<Name>) {
  const { name, label, whyNot } = props;
  if (!session.value?.actions.includes(name)) return null;
  const open = () => (dialog.value = <ActionDialog key={performance.now()} {...props} />);
  return (
    <button disabled={Boolean(whyNot) || areActionsBlocked.value} title={whyNot} onClick={open}>
      {label}
    </button>
  );
}

interface Attempt<Name extends ActionName> {
  readonly isBusy?: true;
  readonly running?: Running;
  readonly done?: Done<Name>;
  readonly failure?: Failure;
}

function ActionDialog<Name extends ActionName>(props: ActionProps<Name>) {
  const { name, label, target, params, asksReason = true, preview, result, children } = props;
  const [{ isBusy, running, done, failure }, setState] = useState<Attempt<Name>>({});
  const isUnknown = failure?.outcome === "unknown";
  const mayHaveActed = isBusy ?? (done !== undefined || isUnknown);
  const [who, setWho] = useState("");
  const answer = useRef<HTMLDivElement>(null);
  // Below a long form the answer would be out of sight.
  useLayoutEffect(() => {
    answer.current?.scrollIntoView({ block: "start" });
  }, [done, failure]);
  const onRunning = (news: Running): void =>
    setState((old) => (news.kind === "overdue" && old.running ? old : { isBusy: true, running: news }));
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setState({ isBusy: true });
    setWho(session.peek()?.who ?? "");
    try {
      const given = typeof params === "function" ? params(form) : params;
      const sent = asksReason ? { ...given, reason: form.get("reason") } : given;
      setState({ done: await act(name, sent, onRunning) });
    } catch (error) {
      setState({ failure: error as Failure });
    }
  };
  return (
    <Dialog title={`${label} ${target}`}>
      <form class="stack" onInput={() => (done ?? failure) && setState({})} onSubmit={(event) => void submit(event)}>
        {!mayHaveActed && preview}
        {children}
        {asksReason && (
          <Field label="Reason (optional, recorded with the action)">
            <input name="reason" autocomplete="off" maxLength={200} />
          </Field>
        )}
        {running && <Progress of={running} />}
        {(done ?? failure) && (
          <div ref={answer} class="stack">
            {failure && <Notice tone={isUnknown ? "warning" : "bad"}>{failure.message}</Notice>}
            {isUnknown && <p>Look at the current state, and at Incidents, before you repeat the action.</p>}
            {done && (
              <Notice tone={"failed" in done && done.failed !== 0 ? "warning" : "good"}>
                {withLocalTimes(done.effect)}
              </Notice>
            )}
            {done && result?.(done)}
            {done && !("isRecorded" in done) && <p class="muted">Recorded as done by {who}.</p>}
          </div>
        )}
        <DialogButtons>
          <button class="primary" disabled={mayHaveActed || areActionsBlocked.value}>
            {isBusy ? "Working…" : label}
          </button>
        </DialogButtons>
      </form>
    </Dialog>
  );
}

function Progress({ of }: { of: Running }) {
  return (
    <div class="stack" role="status">
      <p>
        <b>Still running{of.kind === "progress" ? `: ${count(of.count)} of ${count(of.total)} done` : "…"}</b>
      </p>
      <progress aria-label="Progress" {...(of.kind === "progress" && { value: of.count, max: of.total })} />
      <p class="muted">The action goes on if you close this dialog.</p>
    </div>
  );
}

export function Field({ label, children }: Parent & { label: ComponentChildren }) {
  return (
    <label class="field">
      <span>{label}</span>
      {children}
    </label>
  );
}

/** The JSON in a field; undefined if the field is empty. */
export function jsonOf(form: FormData, name: string): unknown {
  const text = (form.get(name) as string).trim();
  try {
    return text === "" ? undefined : JSON.parse(text);
  } catch (cause) {
    throw new Error(`The ${name} must be JSON, such as { "amount": 5 }: ${(cause as Error).message}`, { cause });
  }
}
