/** The first screen of an application of `startApp`: what needs attention, the tree, the actors and the tasks. */
import "./overview.css";
import { Heading } from "../../parts/layout.js";
import type { Route } from "../../router.js";
import { type Entry, replicaPool } from "../../tree.js";
import { TreeScreen } from "../tree.js";
import { ActorStates } from "./actor-states.js";
import { Attention } from "./attention.js";
import { useOverviewReading } from "./pace.js";
import { ReplicaTree } from "./replica-tree.js";
import { TaskTrends, WaitingTasks } from "./task-cards.js";

export function FirstScreen(route: Route) {
  const pool = replicaPool();
  return pool === undefined ? <TreeScreen {...route} /> : <Overview pool={pool} />;
}

function Overview({ pool }: { pool: Entry }) {
  const liveKinds = useOverviewReading("liveKinds", {}).value ?? [];
  return (
    <>
      <Heading title={`Overview of ${pool.parentPath}`} />
      <Attention pool={pool} />
      <div class="columns overview">
        <div class="stack">
          <ReplicaTree pool={pool} liveKinds={liveKinds} />
          <ActorStates liveKinds={liveKinds} />
        </div>
        <div class="stack">
          <TaskTrends />
          <WaitingTasks />
        </div>
      </div>
    </>
  );
}
