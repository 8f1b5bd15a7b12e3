/** The ids of steps. It runs in browsers, too. */

/** The step of a workflow's definition: `resize` for the element `resize[7]`. */
export function declaredId(step: string): string {
  const end = step.indexOf("[");
  return end === -1 ? step : step.slice(0, end);
}
