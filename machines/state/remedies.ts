/** Advice in errors and explanations. Services word it for programmers, and each tool puts its own words in its place. */

/** The action that lets blocked work continue. */
export interface Remedy {
  /** The method of `Workflows` to call. */
  readonly action: "retryUndo";
  /** The run to call it for, which may be a child run or the actor's earlier run. */
  readonly id: string;
}

/** Write advice only with these phrases. A phrase that begins with another comes first. */
export const ADVICE = {
  retryChildUndo: "call retryUndo() for that run, and then rerun()",
  retryUndo: "call retryUndo()",
  rerun: "call rerun()",
  resume: "then call resume",
  updateStep: "with updateStep()",
  force: "; use force",
  orForce: ", or use force",
} as const;

export type AdviceWording = Readonly<Record<keyof typeof ADVICE, string>>;

/** Replaces each phrase of `ADVICE` for which the tool has its own words. */
export function rewordAdvice(text: string, wording: Partial<AdviceWording>): string {
  const names = Object.keys(ADVICE) as readonly (keyof AdviceWording)[];
  return names.reduce((rest, name) => rest.replaceAll(ADVICE[name], (phrase) => wording[name] ?? phrase), text);
}
