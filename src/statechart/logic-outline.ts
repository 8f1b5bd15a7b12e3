/** XState does not label its logic, so a method's source tells which function has created it. */

/** Whether two functions have the same property names and calls, which a minified copy of XState keeps. */
export function haveSameOutline(one: unknown, other: unknown): boolean {
  return outlineOf(String(one)) === outlineOf(String(other));
}

function outlineOf(source: string): string {
  const code = source.replaceAll(/\/\/.*/g, "");
  const parts = code.match(/\.\w+|(?<![\w$])(?!(?:if|return|function|start|AbortController)\b)[\w$]+\(/g) ?? [];
  return parts.map((part) => (part.startsWith(".") ? part : "()")).join("");
}
