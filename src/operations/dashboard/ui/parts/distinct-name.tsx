/** A name that stays distinguishable where it does not fit. Cut at its end, it would lose what follows a shared prefix. */

/** A name of up to this many characters fits into the tree's narrowest column. */
export const SHORT_NAME_LENGTH = 16;

/** How many characters stay visible before and after the place where two names begin to differ. */
const CONTEXT_LENGTH = 3;

/** In a string of flags, a run of "-" that is long enough to be shortened, or else the text up to the next such run. */
const PARTS = /(-{6,})|(?:(?!-{6}).)+/g;

/** Its parent must be a flex container. The browser then shortens only the parts that do not tell `name` from the others. */
export function DistinctName({ name, among }: { name: string; among: readonly string[] }) {
  const forks = among.filter((other) => other !== name).map((other) => sharedLength(name, other));
  const isKept = (at: number): boolean => [0, ...forks].some((fork) => Math.abs(at - fork) <= CONTEXT_LENGTH);
  const flags = Array.from(name, (_, at) => (isKept(at) ? "+" : "-")).join("");
  return (
    <>
      {Array.from(flags.matchAll(PARTS), ({ 0: part, 1: shortened, index }) => (
        <span key={index} class={shortened ? "shortened" : "kept"}>
          {name.slice(index, index + part.length)}
        </span>
      ))}
    </>
  );
}

function sharedLength(one: string, other: string): number {
  let length = 0;
  while (length < one.length && one[length] === other[length]) length++;
  return length;
}
