/** The parts of a node that operators read and act on. */
import type { Children } from "../../tree/node/children/children.js";
import type { Coordinator } from "../../tree/node/coordination/coordinator.js";
import type { NodeCore, Phase } from "../../tree/node/core/core.js";
import type { Executor } from "../../tree/node/handlers/executor.js";
import type { Reporter } from "../../tree/node/heartbeat/reporter.js";
import type { ChildOperations } from "../../tree/node/owned-children/child-operations.js";
import type { Uplink } from "../../tree/node/parent/uplink.js";
import type { BuiltInLane } from "../../tree/node/routing/built-in-lane.js";
import type { Requests } from "../../tree/node/routing/requests.js";
import type { Way } from "../../tree/node/routing/way.js";
import type { OwnedChildren } from "../../tree/node/owned-children/owned-children.js";
import type { Incidents } from "./incidents.js";

export interface OperatedNode {
  readonly core: NodeCore;
  readonly owned: OwnedChildren;
  readonly phase: Phase;
  readonly isRunning: boolean;
  readonly coordinator: Coordinator;
  readonly children: Children;
  readonly operations: ChildOperations;
  readonly reporter: Reporter;
  readonly uplink: Uplink | null;
  readonly rest: { drain(): Promise<void> };
  readonly work: {
    readonly executor: Executor;
    readonly requesting: Executor;
    readonly requests: Requests;
    needLane(): BuiltInLane;
  };
  /** Null until the first one. */
  readonly incidents: Incidents | null;
  needIncidents(): Incidents;
  /** Only the node of a pool has it. */
  readonly pool?: Way;
}
