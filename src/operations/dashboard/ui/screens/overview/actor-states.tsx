/** How many actors of each kind are in each state. Each count links to the list of those actors. */
import { innermostStates } from "../../../../../statechart/view.js";
import type { Read } from "../../../../observe/model.js";
import { count } from "../../format.js";
import { Card } from "../../parts/layout.js";
import { Loaded } from "../../parts/reading.js";
import { Name } from "../../parts/services.js";
import { href } from "../../router.js";
import { useOverviewReading } from "./pace.js";

interface KindProps {
  readonly screen: "actors" | "live-actors";
  readonly kind: string;
  readonly counts: { readonly total: number; readonly byState: Readonly<Record<string, number>> } | null;
  readonly problem?: string;
}

export function ActorStates({ liveKinds }: { liveKinds: Read<"liveKinds"> }) {
  const live = useOverviewReading("actorKinds", {});
  if (live.value?.length === 0 && liveKinds.length === 0) return null;
  return (
    <Card title="Actors by state">
      <Loaded live={live}>{(kinds) => kinds.map((each) => <Kind key={each.kind} screen="actors" {...each} />)}</Loaded>
      {liveKinds.map((each) => (
        <Kind key={each.kind} screen="live-actors" kind={each.kind} counts={each} />
      ))}
    </Card>
  );
}

function Kind({ screen, kind, counts, problem }: KindProps) {
  const { total = 0, byState = {} } = counts ?? {};
  const states = innermostStates(Object.keys(byState).filter(Boolean)).toSorted();
  return (
    <div class="kind">
      <div class="row">
        <Name of={kind} screen={screen} />
        <span class="muted">{counts ? `${count(total)} ${screen === "actors" ? "durable" : "live"}` : problem}</span>
      </div>
      <div class="states">
        {states.map((state) => (
          <a key={state} href={href(screen, kind, { state })} title={state}>
            <span>{state}</span> <b>{count(byState[state] ?? 0)}</b>
            <i style={{ width: `${(100 * (byState[state] ?? 0)) / total}%` }} />
          </a>
        ))}
      </div>
    </div>
  );
}
