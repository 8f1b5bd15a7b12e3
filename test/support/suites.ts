/** Which suite each test file belongs to. A file that no list names runs in `npm test`. */

/** `npm run test:slow`: files that take over about eight seconds, except a few that `npm test` needs for their area. */
export const SLOW = [
  "test/actors/cluster/{bulk,one-host,sharing}.test.ts",
  "test/actors/handoffs/{given-up,in-time,nobody-waits}.test.ts",
  "test/actors/shard/overload.test.ts",
  "test/actors/live/simulation/simulation.test.ts",
  "test/actors/simulation/simulation.test.ts",
  "test/actors/live/several-replicas.test.ts",
  "test/app/{children-outage,erasure,failover,slow-folder}.test.ts",
  "test/benchmarks/harness.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/cli/{actor-backup,actor-commands,compose,consensus,doctor*,folder-backup,runbook,serve,terminal}.test.ts",
  "test/cli/work-commands.test.ts",
  "test/compat/{create-option,older-root-handoffs,transactions,workflow-features}.test.ts",
  "test/coordination/{faults,store-watch}.test.ts",
  "test/coordination/simulation/simulation.test.ts",
  "test/log/raft/folder.test.ts",
  "test/log/raft/simulation/simulation.test.ts",
  "test/log/simulation/simulation.test.ts",
  "test/machines/conflicts/properties.test.ts",
  "test/machines/{coordination-paths,supervisor-properties}.test.ts",
  "test/machines/tasks/properties.test.ts",
  "test/nats/{actor-state,actors,backup,chaos,cluster,deploys,direct-permissions,fuzz,generated-paths}.test.ts",
  "test/nats/{half-open,jet-stream-*,outage,overload,permissions,raft-log,raft-recovery,schedules}.test.ts",
  "test/nats/{server-errors,services,versions,watch,workflow-features,workstream*}.test.ts",
  "test/nats/processes/*.test.ts",
  "test/operations/dashboard/{application,inspector,live-actors,machines,nodes,operating,overview,services}.test.ts",
  "test/operations/observe/services.test.ts",
  "test/package/{docstrings,required-programs,site}.test.ts",
  "test/postgres/{actor-state,cached-statements,connect-app,going-back,idle,live,log,long-snapshot}.test.ts",
  "test/postgres/{mixed-releases,moves,record-writes,same-as-test-app,server-limit,settings,transport,workflows}.test.ts",
  "test/postgres/tasks-in-sql.test.ts",
  "test/schedules/schedules.test.ts",
  "test/simulation/clients/simulation.test.ts",
  "test/simulation/{determinism,rollouts}.test.ts",
  "test/simulation/routes/{capacity,simulation}.test.ts",
  "test/tasks/{flow-control,late-result,workers}.test.ts",
  "test/tasks/simulation/simulation.test.ts",
  "test/testing/{test-actor,test-app-hang,test-app-waits}.test.ts",
  "test/tree/fuzz/floods.test.ts",
  "test/tree/machine-node/rejected-events.test.ts",
  "test/tree/node/{detection,generated-paths,unacknowledged}.test.ts",
  "test/tree/pools/simulation/simulation.test.ts",
  "test/tree/protocol/payload.test.ts",
  "test/tree/supervision/{random-lives,scale,separate-children,separate-exits,separate-load-errors}.test.ts",
  "test/tree/supervision/{executable,orphans,repeated-signals,separate-processes}.test.ts",
  "test/web/gateway/{current-pages,frameworks}.test.ts",
  "test/workflows/features/saga-simulation.test.ts",
  "test/workflows/{places,store}.test.ts",
  "test/workflows/simulation/simulation.test.ts",
  "test/workstreams/{fidelity,merge-recovery,stuck}.test.ts",
];

/** Long seeded runs. `npm test` runs them with `FEW_SEEDS`, and `npm run test:slow` with all their seeds. */
export const SEEDED = [
  "test/actors/shard/differential.test.ts",
  "test/machines/barriers/properties.test.ts",
  "test/machines/workstreams/properties.test.ts",
  "test/schedules/simulation.test.ts",
  "test/simulation/seeds-*.test.ts",
  "test/tree/fuzz/hostile-input.test.ts",
  "test/tree/machine-node/differential.test.ts",
];

export const FEW_SEEDS = { FUZZ_RUNS: "5", SCHEDULE_SEEDS: "1", SEEDS: "4" };

/** Also in `npm run test:slow`: the public surface, stored data and rolling deploys of earlier releases. */
export const COMPATIBILITY = [
  "test/compat/{actor-history,backlog,older-actor-hosts,older-pages,rolling-app,rolling-deploy,stored-data}.test.ts",
  "test/compat/{declarations,surface,task-records}.test.ts",
];

/** `npm run test:release`: smoke runs of the benchmarks, mutation runs, demos, examples and installations. */
export const RELEASE = [
  "test/**/mutation-runs.test.ts",
  "test/benchmarks/smoke.test.ts",
  "test/cli/{actors-demo,agreement,application,consensus-demo,demo,tasks,workflow}.test.ts",
  "test/compat/{released-programs,without-stacks}.test.ts",
  "test/examples/**/*.test.ts",
  "test/nats/app.test.ts",
  "test/package/{docs-tutorial,git-url,nest,next,tarball,xstate-types}.test.ts",
  "test/postgres/{app,backlog,dead-replicas,orms}.test.ts",
  "test/web/gateway/page.test.ts",
];

/** The release tests that run the package in their own process and need no internal module. They get the bundle. */
export const ON_THE_BUNDLE = [
  "test/cli/application.test.ts",
  "test/nats/app.test.ts",
  "test/postgres/{app,orms}.test.ts",
  "test/web/gateway/page.test.ts",
];
