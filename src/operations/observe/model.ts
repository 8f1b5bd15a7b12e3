/** All that can be read of a tree and done to it. The dashboard and the terminal draw this, and nothing else. */
import { ACTOR_FAILURE_READINGS } from "./actors/actor-failure.js";
import { ACTOR_HISTORY_READINGS } from "./actors/actor-history.js";
import { ACTOR_ACTIONS, ACTOR_READINGS } from "./actors/actors.js";
import { AGREEMENT_READINGS } from "./agreement.js";
import { BULK_ACTOR_ACTIONS, BULK_ACTOR_READINGS } from "./actors/bulk-actors.js";
import { BULK_RUN_ACTIONS, BULK_RUN_READINGS } from "./runs/bulk-runs.js";
import { EXPLANATION_READINGS } from "./explanations.js";
import { FEATURE_READINGS } from "./features.js";
import { LIVE_READINGS } from "./actors/live-actors.js";
import { MACHINE_SEQUENCE_READINGS } from "./machine-sequence/reading.js";
import { MACHINE_ACTIONS, MACHINE_READINGS } from "./machines.js";
import { NODE_ACTIONS, NODE_READINGS } from "./nodes.js";
import type { Given } from "./params.js";
import { ATTENTION_READINGS } from "./problems/checks.js";
import { SCHEDULE_ACTIONS, SCHEDULE_READINGS } from "./schedules.js";
import { SEQUENCE_READINGS } from "./sequence.js";
import { TREND_READINGS } from "./task-trend.js";
import { TASK_ACTIONS, TASK_READINGS } from "./tasks.js";
import { RUN_ACTIONS, RUN_READINGS } from "./runs/workflows.js";
import { GROUP_ACTIONS, GROUP_READINGS } from "./workstreams.js";

export const READINGS = {
  ...AGREEMENT_READINGS,
  ...TASK_READINGS,
  ...TREND_READINGS,
  ...GROUP_READINGS,
  ...RUN_READINGS,
  ...BULK_RUN_READINGS,
  ...SCHEDULE_READINGS,
  ...NODE_READINGS,
  ...MACHINE_READINGS,
  ...ACTOR_READINGS,
  ...BULK_ACTOR_READINGS,
  ...ACTOR_FAILURE_READINGS,
  ...ACTOR_HISTORY_READINGS,
  ...LIVE_READINGS,
  ...EXPLANATION_READINGS,
  ...SEQUENCE_READINGS,
  ...MACHINE_SEQUENCE_READINGS,
  ...ATTENTION_READINGS,
  ...FEATURE_READINGS,
};

export const ACTIONS = {
  ...NODE_ACTIONS,
  ...MACHINE_ACTIONS,
  ...ACTOR_ACTIONS,
  ...BULK_ACTOR_ACTIONS,
  ...TASK_ACTIONS,
  ...GROUP_ACTIONS,
  ...RUN_ACTIONS,
  ...BULK_RUN_ACTIONS,
  ...SCHEDULE_ACTIONS,
};

export type ReadingName = keyof typeof READINGS;
export type ReadingParams<Name extends ReadingName> = Given<(typeof READINGS)[Name]["params"]>;
export type Read<Name extends ReadingName> = Awaited<ReturnType<(typeof READINGS)[Name]["read"]>>;

export type ActionName = keyof typeof ACTIONS;
export type ActionParams<Name extends ActionName> = Given<(typeof ACTIONS)[Name]["params"]>;
export type Done<Name extends ActionName> = Awaited<ReturnType<(typeof ACTIONS)[Name]["run"]>>;
