/** The text of the incident of a live actor that a crash has ended. Incidents have only a text, so readers parse it. */

export interface GivenUpActor {
  readonly kind: string;
  readonly id: string;
}

const GIVEN_UP = /^the live actor (\S+) ("(?:[^"\\]|\\.)*") has crashed and is given up/;

/** `others` is the number of further actors of the kind that the incident stands for. */
export function givenUpText({ kind, id }: GivenUpActor, others: number, cause: string): string {
  const also = others === 0 ? "" : `, like ${others} more of its kind`;
  return `the live actor ${kind} ${JSON.stringify(id)} has crashed and is given up${also}: ${cause}`;
}

/** Returns null for any other text. */
export function givenUpActorOf(text: string): GivenUpActor | null {
  const [, kind, id] = GIVEN_UP.exec(text) ?? [];
  if (kind === undefined || id === undefined) return null;
  try {
    return { kind, id: JSON.parse(id) as string };
  } catch {
    return null;
  }
}
