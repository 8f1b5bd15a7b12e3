/** The examples that make a node or a step fail, or kill a process, on purpose. */
const CAUSING_FAILURES = /^(?:supervised-.*|stock|singleton|workflow-patterns)$/;

const FAILURE =
  /^\(node:\d+\) \[(?:(?:node|step)\.failed|child\.(?:crashed|lost)|supervision\.restarting)] FractalTreeWarning: .*\n(?:\w*Error: .*\n(?: .*\n)*)?/gm;

/** The programs that provoke warnings on purpose, with the text for each event. */
const PROVOKED: Readonly<Record<string, Readonly<Record<string, RegExp>>>> = {
  "demo/main": { "supervision.restarting": /^child orders restarting: SIGKILL$/ },
  "feeds/main": {
    "node.troubled": /^trouble: no stream from /,
    "child.troubled": /^trouble at md\.beta: no stream from /,
    "supervision.restarting": /^child beta restarting: SIGKILL$/,
  },
  // The village is killed and boots while its line is cut. On a busy machine, these come before the repair.
  "fleet/main": {
    "child.lost": /^hq\.village is gone without an orderly stop$/,
    "parent.missing": /^hq\.village runs autonomously until it can join: /,
  },
  "follow-node/checkout": { "node.failed": /^node failed: disk full$/ },
  "model-based-test": { "node.failed": /^node failed: drill$/ },
  "repository-review --processes": { "supervision.restarting": /^child \w+ restarting: SIGKILL$/ },
  singleton: { "app.rootReplaced": /^this replica has replaced the root on / },
};

const WARNING =
  /^\(node:\d+\) \[(\S+)] FractalTreeWarning: (?:\d+ more not printed .*?; the last: )?(.*?)(?: \(path \S+\))?\n/gm;
const NODES_HINT = /^\(Use `node --trace-warnings.*\n/gm;

/** Returns an example's stderr without the warnings about the failures that the example causes. */
export function unexpectedStderr(example: string, stderr: string): string {
  const rest = CAUSING_FAILURES.test(example) ? stderr.replaceAll(FAILURE, "").replaceAll(NODES_HINT, "") : stderr;
  const provoked = PROVOKED[example];
  if (provoked === undefined) return rest;
  return rest
    .replaceAll(WARNING, (line, event: string, text: string) => (provoked[event]?.test(text) === true ? "" : line))
    .replaceAll(NODES_HINT, "");
}
