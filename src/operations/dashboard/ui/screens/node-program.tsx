/** The process behind a node, with its arguments and its last lines of output. */
import type { ShownProgram } from "../../../observe/nodes.js";
import type { Payload } from "../../../observe/payloads.js";
import { Card, Facts } from "../parts/layout.js";
import { PayloadView } from "../parts/reading.js";

export function Program({ program: { name, pid, args, stdout, stderr } }: { program: ShownProgram }) {
  const hint = (
    <span class="muted">The supervisor shows arguments and output only with the option revealPayloads.</span>
  );
  return (
    <Card title="Program">
      <Facts
        of={{
          Name: name,
          PID: String(pid),
          Arguments: args ? <PlainText payload={args} /> : hint,
          "Standard output": stdout && <PlainText payload={stdout} />,
          "Standard error": stderr && <PlainText payload={stderr} />,
        }}
      />
    </Card>
  );
}

function PlainText({ payload }: { payload: Payload }) {
  if (payload.kind !== "shown") return <PayloadView payload={payload} />;
  const text = Array.isArray(payload.value) ? payload.value.map(quoted).join(" ") : String(payload.value);
  return text === "" ? <span class="muted">none</span> : <pre>{text}</pre>;
}

function quoted(argument: string): string {
  return /^[^\s"]+$/.test(argument) ? argument : JSON.stringify(argument);
}
