/** The examples that make a node or a step fail, or kill a process, on purpose. */
const CAUSING_FAILURES = /^(?:supervised-.*|stock|singleton|workflow-patterns)$/;

const FAILURE =
  /^\(node:\d+\) \[(?:(?:node|step)\.failed|child\.(?:crashed|lost)|supervision\.restarting)] FractalTreeWarning: .*\n(?:\w*Error: .*\n(?: .*\n)*)?/gm;
const NODES_HINT = /^\(Use `node --trace-warnings.*\n/gm;

/** Returns an example's stderr without the warnings about the failures that the example causes. */
export function unexpectedStderr(example: string, stderr: string): string {
  return CAUSING_FAILURES.test(example) ? stderr.replaceAll(FAILURE, "").replaceAll(NODES_HINT, "") : stderr;
}
