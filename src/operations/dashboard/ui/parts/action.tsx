/** A button that asks before it acts, and then tells the effect or why there was none. */
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ActionName, ActionParams, Done } from "../../../observe/model.js";
import { act, type Failure } from "../api.js";
import { session } from "../stream.js";
import { dialog, Dialog, DialogButtons } from "./controls.js";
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
  /** Shows more than the effect. */
  readonly result?: (done: Done<Name>) => ComponentChildren;
}

/** Draws nothing for a person who may not use the action. */
export function ActionButton<Name extends ActionName>(props: ActionProps<Name>) {
  const { name, label, whyNot } = props;
  if (!session.value?.actions.includes(name)) return null;
  const open = () => (dialog.value = <ActionDialog key={performance.now()} {...props} />);
  return (
    <button disabled={Boolean(whyNot)} title={whyNot} onClick={open}>
      {label}
    </button>
  );
}

function ActionDialog<Name extends ActionName>(props: ActionProps<Name>) {
  const { name, label, target, params, asksReason = true, result, children } = props;
  const [{ isBusy, done, failure }, setState] = useState<{ isBusy?: true; done?: Done<Name>; failure?: Failure }>({});
  const answer = useRef<HTMLDivElement>(null);
  // Below a long form the answer would be out of sight.
  useLayoutEffect(() => {
    answer.current?.scrollIntoView({ block: "start" });
  }, [done, failure]);
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const form = new FormData(event.target as HTMLFormElement);
    setState({ isBusy: true });
    try {
      const given = typeof params === "function" ? params(form) : params;
      setState({ done: await act(name, asksReason ? { ...given, reason: form.get("reason") } : given) });
    } catch (error) {
      setState({ failure: error as Failure });
    }
  };
  return (
    <Dialog title={`${label} ${target}`}>
      <form class="stack" onInput={() => (done ?? failure) && setState({})} onSubmit={(event) => void submit(event)}>
        {children}
        {asksReason && (
          <Field label="Reason (optional, recorded with the action)">
            <input name="reason" autocomplete="off" maxLength={200} />
          </Field>
        )}
        <p class="muted">Recorded as done by {session.value?.who}.</p>
        {(done ?? failure) && (
          <div ref={answer} class="stack">
            {failure && <Notice tone="bad">{failure.message}</Notice>}
            {done && <Notice tone="good">{done.effect}</Notice>}
            {done && result?.(done)}
          </div>
        )}
        <DialogButtons>
          <button class="primary" disabled={isBusy ?? done !== undefined}>
            {isBusy ? "Working…" : label}
          </button>
        </DialogButtons>
      </form>
    </Dialog>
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
