/** Ties a list of options' names to their interface, so that an option which is added to only the interface does not compile. */

/** The names in any member of a union. */
export type NameOf<Options> = Options extends unknown ? keyof Options & string : never;

/** A list with every name of `Options`, except the `Implied` ones, which the list's receiver adds. */
export type AllNames<Options, Name extends string, Implied extends string = never> = readonly Name[] &
  Covering<NameOf<Options>, Name | Implied>;

/** `unknown` if every wanted name is listed. Otherwise it demands a property, which the compiler's error then shows. */
export type Covering<Wanted, Listed> = [Wanted] extends [never]
  ? { readonly optionsNeedAType: true }
  : string extends Listed
    ? { readonly listNeedsAsConst: true }
    : [Wanted] extends [Listed]
      ? unknown
      : { readonly missingFromList: Exclude<Wanted, Listed> };

/** As `Object.keys`, for a table of ours whose type has all of its keys. */
export function namesOf<Table extends object>(table: Table): readonly NameOf<Table>[] {
  return Object.keys(table) as NameOf<Table>[];
}
