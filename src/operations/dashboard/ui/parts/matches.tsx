/** How many items a bulk action will change. */
import type { BulkCount } from "../../../observe/bulk-count.js";
import type { Read, ReadingName, ReadingParams } from "../../../observe/model.js";
import { type Live, useReading } from "../api.js";
import { count } from "../format.js";
import { useBlockedActions } from "./controls.js";
import { isAwaited, Loaded } from "./reading.js";

type Counting = { [Name in ReadingName]: Read<Name> extends BulkCount ? Name : never }[ReadingName];

interface MatchesProps<Name extends Counting> {
  readonly reading: Name;
  readonly params: ReadingParams<Name>;
  /** Such as "retry". */
  readonly verb: string;
  /** In the singular. */
  readonly noun: string;
}

/** The action cannot be confirmed while the count is on its way. */
export function Matches<Name extends Counting>({ reading, params, verb, noun }: MatchesProps<Name>) {
  const live = useReading(reading, params, 5_000) as Live<BulkCount>;
  useBlockedActions(isAwaited(live));
  return (
    <Loaded live={live}>
      {({ total, bound, skipped = 0 }) => (
        <p>
          This will {verb} <b>{`${bound ?? ""} ${count(total)} ${noun}${total === 1 ? "" : "s"}`.trim()}</b>, counted
          over all pages of the list.{skipped > 0 && ` It will skip ${count(skipped)} more.`}
        </p>
      )}
    </Loaded>
  );
}
