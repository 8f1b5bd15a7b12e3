/** Recognises a typing mistake in a name. */

/** Whether the names differ at most in case and by one added, missing, replaced or swapped character. */
export function isNearly(name: string, known: string): boolean {
  const one = name.toLowerCase();
  const other = known.toLowerCase();
  let same = 0;
  while (same < one.length && one[same] === other[same]) same += 1;
  const matchesAfter = (inOne: number, inOther: number): boolean =>
    one.slice(same + inOne) === other.slice(same + inOther);
  const isSwapped = one[same] === other[same + 1] && one[same + 1] === other[same];
  return matchesAfter(1, 0) || matchesAfter(0, 1) || matchesAfter(1, 1) || (isSwapped && matchesAfter(2, 2));
}
