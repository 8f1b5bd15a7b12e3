/** Services word their advice for programmers. On the command line, it names the command in place of the method. */

/** Returns a command line in double quotes, with words that a shell would split or expand in single quotes. */
export function commandText(...words: readonly string[]): string {
  const quoted = words.map((word) => (/^[\w.:/@=+,-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`));
  return `"fractal-tree ${quoted.join(" ")}"`;
}

/** `runId` is the run that the text is about, if that is known. */
export function withCommands(text: string, runId = "ID"): string {
  const retry = commandText("run", "retry", runId);
  return text
    .replaceAll(
      "call retryUndo() for that run, and then rerun()",
      () => `use ${commandText("run", "retry-undo", "ID")} for that run, and then ${retry}`,
    )
    .replaceAll(
      "call retryUndo()",
      (_, at: number, whole: string) => `use ${commandText("run", "retry-undo", runBefore(whole, at) ?? runId)}`,
    )
    .replaceAll("call rerun()", () => `use ${retry}`)
    .replaceAll("then call resume", `then use ${commandText("actor", "resume", "KIND", "ID")}`)
    .replaceAll("with updateStep()", "in code, with updateStep()")
    .replaceAll(/\b(?<=; |, or )use force\b/g, "use --force");
}

/** An explanation may continue with that of a child run, or of the actor's earlier run. */
function runBefore(text: string, end: number): string | undefined {
  const named = text.slice(0, end).matchAll(/\brun (\S+) is \w+, \d+ of \d+ steps/g);
  return Array.from(named).at(-1)?.[1];
}
