/**
 * Adapts the `--inspect` options that a child process inherits. This process holds their port, so the child takes a free
 * one. That port is on loopback, because no firewall rule covers it. The child does not wait for a debugger, because it
 * would miss its `startTimeoutMs`. Worker threads need none of this: they open no port.
 */

const FREE_PORT = "127.0.0.1:0";
const OPENS_INSPECTOR = /^"?--inspect(?:[-_](?:brk|wait))?(?:=|"?$)/;
const SETS_PORT = /^"?--(?:inspect|debug)[-_]port(?:=|"?$)/;
const HAS_FREE_PORT = /[=:]0"?$/;

/** Node splits NODE_OPTIONS at the spaces outside double quotes. */
const WORD = /(?:[^ "]|"(?:\\.|[^"\\])*")+/g;

/** Returns this process's `execArgv` for a child. Inspector options in the child's own NODE_OPTIONS take precedence. */
export function execArgvForChild(execArgv: readonly string[], ownNodeOptions = ""): readonly string[] {
  const options = withoutPortValues(execArgv);
  if (wordsOf(ownNodeOptions).some(isInspectorOption)) return options.filter((option) => !isInspectorOption(option));
  return options.map(withFreePort);
}

/** Returns the variables that replace those of this process in a child. */
export function inspectorVariables(): Readonly<Record<string, string>> {
  const options = wordsOf(process.env["NODE_OPTIONS"] ?? "");
  if (!options.some(isInspectorOption)) return {};
  return { NODE_OPTIONS: withoutPortValues(options).map(withFreePort).join(" ") };
}

function withFreePort(option: string): string {
  if (!isInspectorOption(option) || HAS_FREE_PORT.test(option)) return option;
  return SETS_PORT.test(option) ? `--inspect-port=${FREE_PORT}` : `--inspect=${FREE_PORT}`;
}

/** Drops the second word of `--inspect-port 9229`. */
function withoutPortValues(options: readonly string[]): readonly string[] {
  return options.filter((_, index) => {
    const previous = options[index - 1] ?? "";
    return !SETS_PORT.test(previous) || previous.includes("=");
  });
}

function isInspectorOption(option: string): boolean {
  return OPENS_INSPECTOR.test(option) || SETS_PORT.test(option);
}

function wordsOf(nodeOptions: string): readonly string[] {
  return nodeOptions.match(WORD) ?? [];
}
