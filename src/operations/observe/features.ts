/** Which features an application uses, for the dashboard's menu. */
import { actors } from "../../actors/cluster/actors.js";
import { schedulesHealth } from "../../coordination/client/job-health.js";
import { LIVE_READINGS } from "./actors/live-actors.js";
import { reading, type Source } from "./source.js";
import { TASK_READINGS } from "./tasks.js";

/** By the name of the feature's screen. */
const PROBES = { actors: usesActors, tasks: usesTasks, workflows: usesWorkflows, schedules: usesSchedules };

export const FEATURE_READINGS = {
  /** A feature that was once in use is not asked about again. One that cannot be checked counts as used. */
  unusedFeatures: reading({}, async (source): Promise<readonly string[]> => {
    const unused = Object.entries(PROBES).map(async ([name, probe]) => {
      const isUsed = source.memo.keep(
        `uses ${name}`,
        () => probe(source),
        (uses) => (uses ? Infinity : 0),
      );
      return (await isUsed.catch(() => true)) ? [] : [name];
    });
    return (await Promise.all(unused)).flat();
  }),
};

async function usesActors(source: Source): Promise<boolean> {
  if ((await actors(source.endpoint).kinds(source.within)).length > 0) return true;
  return (await LIVE_READINGS.liveKinds.read(source, {})).length > 0;
}

async function usesTasks(source: Source): Promise<boolean> {
  const { workers, tasks } = await TASK_READINGS.board.read(source, { type: undefined });
  return workers > 0 || Object.values(tasks).some((count) => count > 0);
}

async function usesWorkflows({ runs }: Source): Promise<boolean> {
  const flows = await runs();
  const { orchestratorsOf } = await import("../../workflows/workflows.js");
  const orchestrators = (await orchestratorsOf(flows)) ?? [];
  return orchestrators.length > 0 || (await flows.list({ limit: 1 })).length > 0;
}

async function usesSchedules({ endpoint }: Source): Promise<boolean> {
  return (await schedulesHealth(endpoint)).total > 0;
}
