/** Which suite each test file belongs to. A file that no list names runs in `npm test`. */

/** `npm run test:slow`: files that take over about eight seconds, except a few that `npm test` needs for their area. */
export const SLOW = [
  "test/postgres/task-chunks.test.ts",
  "test/postgres/handler-contract/*.test.ts",
  "test/postgres/{distance,managed}/*.test.ts",
  "test/actors/cluster/{bulk,one-host,sharing}.test.ts",
  "test/actors/handoffs/{enqueue-task,given-up,in-time,log-names-actor,nobody-waits}.test.ts",
  "test/actors/shard/overload.test.ts",
  "test/actors/live/simulation/simulation.test.ts",
  "test/actors/simulation/simulation.test.ts",
  "test/actors/live/several-replicas.test.ts",
  "test/actors/live/{rooms,slow-calls}.test.ts",
  "test/app/{changed-options,full-store}.test.ts",
  "test/nats/{restore-copies,rooms}.test.ts",
  "test/postgres/{narrow-link,rooms-in-a-stop,start-in-outage}.test.ts",
  "test/app/{caller-context,default-log,erasure,failover,folder-restart,lifecycle,memory-limit,nested-starts,partitions,singleton-processes,slow-root}.test.ts",
  "test/{compat,postgres}/checkpoints.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/cli/{actor-backup,consensus,doctor*,explain,folder-backup,serve,terminal,work-commands}.test.ts",
  "test/compat/{create-option,sagas,transactions,typed-values,wording,workflow-features}.test.ts",
  "test/coordination/{faults,store-watch}.test.ts",
  "test/coordination/simulation/simulation.test.ts",
  "test/log/raft/folder.test.ts",
  "test/log/raft/simulation/simulation.test.ts",
  "test/log/simulation/simulation.test.ts",
  "test/machines/conflicts/properties.test.ts",
  "test/machines/{coordination-paths,supervisor-properties}.test.ts",
  "test/machines/tasks/properties.test.ts",
  "test/nats/{actor-state,actors,backup*,chaos,cluster,deploys,direct-permissions,generated-paths}.test.ts",
  "test/nats/{half-open,jet-stream-*,outage,overload,permissions,raft-log,schedules}.test.ts",
  "test/nats/{root-link,server-errors,services,silent-server,versions,watch,workstream*}.test.ts",
  "test/nats/processes/*.test.ts",
  "test/cli/secrets.test.ts",
  "test/operations/dashboard/{application,operating,singletons}.test.ts",
  "test/operations/observe/services.test.ts",
  "test/package/{chunks,docstrings,site}.test.ts",
  "test/postgres/{actor-state,connect-app,evicted-tasks,going-back,inbox-sizes,live,log}.test.ts",
  "test/postgres/{mixed-releases,moves,record-writes,server-limit,settings,transport,workflows}.test.ts",
  "test/postgres/{exit-proof,shared-database,silent-peers,tasks-in-sql}.test.ts",
  "test/schedules/schedules.test.ts",
  "test/simulation/clients/simulation.test.ts",
  "test/simulation/{determinism,rollouts,seeds-*}.test.ts",
  "test/simulation/routes/simulation.test.ts",
  "test/tasks/{flow-control,large-inputs,late-result,workers}.test.ts",
  "test/tasks/simulation/simulation.test.ts",
  "test/testing/{node-paths,planted-bugs,test-actor,test-app-hang,test-app-waits}.test.ts",
  "test/tree/machine-node/rejected-events.test.ts",
  "test/tree/node/{deploys,detection,generated-paths,unacknowledged}.test.ts",
  "test/tree/pools/simulation/simulation.test.ts",
  "test/tree/protocol/payload.test.ts",
  "test/tree/supervision/{random-lives,separate-children,separate-exits,separate-load-errors}.test.ts",
  "test/tree/supervision/{executable,orphans,program-logs,program-output,program-stop,repeated-signals,separate-processes}.test.ts",
  "test/web/gateway/frameworks.test.ts",
  "test/workflows/features/{rerun-keys,saga-simulation}.test.ts",
  "test/workflows/{cancelled-work,places,store}.test.ts",
  "test/workflows/simulation/simulation.test.ts",
  "test/workstreams/{fidelity,merge-recovery,stuck}.test.ts",
];

/** Long seeded runs. `npm test` runs them with `FEW_SEEDS`, and `npm run test:release` with all their seeds. */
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

/** `npm run test:slow` runs a sample of the longest runs, and `npm run test:release` runs them in full. */
export const SAMPLES = { GENERATED_PATHS: "covering", ROLLBACKS: "latest", RUNS: "100" };

/** The files in real time that `SAMPLES` shortens. */
export const SAMPLED_IN_REAL_TIME = ["test/compat/{stored-data,task-records}.test.ts"];

/** Also in `npm run test:slow`: the public surface, stored data and rolling deploys of earlier releases. */
export const COMPATIBILITY = [
  "test/compat/{actor-history,backlog,older-actor-hosts,older-pages,rolling-app,rolling-deploy,stored-data}.test.ts",
  "test/compat/{mixed-bulk-calls,mixed-failover,older-roots,surface,task-records}.test.ts",
];

/** Slow files for which the gate has no time, even if `SLOW` names them. Only `npm run test:release` runs them. */
export const LONG = [
  "test/app/{children-outage,slow-folder}.test.ts",
  "test/benchmarks/harness.test.ts",
  "test/cli/{actor-commands,compose,runbook}.test.ts",
  "test/nats/{fuzz,jet-stream-{accounts,copies,damage,faults,split},raft-recovery,workflow-features}.test.ts",
  "test/nats/processes/{restarts,rolling,stalls}.test.ts",
  "test/operations/dashboard/{inspector,live-actors,machines,nodes,overview,problems,programs,services}.test.ts",
  "test/package/required-programs.test.ts",
  "test/postgres/{cached-statements,idle,long-snapshot,same-as-test-app}.test.ts",
  "test/simulation/routes/capacity.test.ts",
  "test/tree/fuzz/floods.test.ts",
  "test/tree/supervision/scale.test.ts",
  "test/web/gateway/current-pages.test.ts",
];

/** Also in `npm run test:release`: smoke runs of the benchmarks, mutation runs, demos, examples and installations. */
export const RELEASE = [
  "test/**/mutation-runs.test.ts",
  "test/benchmarks/smoke.test.ts",
  "test/chaos/app/hosts-run.test.ts",
  "test/cli/{actors-demo,agreement,application,consensus-demo,demo,tasks,workflow}.test.ts",
  "test/compat/{released-programs,without-stacks}.test.ts",
  "test/examples/**/*.test.ts",
  "test/nats/app.test.ts",
  "test/package/{docs-tutorial,git-url,jest,nest,next,tarball,xstate-types}.test.ts",
  "test/postgres/{app,backlog,dead-replicas,orms}.test.ts",
  "test/tree/supervision/recipes.test.ts",
  "test/web/gateway/page.test.ts",
];

/** The release tests that run the package in their own process and need no internal module. They get the bundle. */
export const ON_THE_BUNDLE = [
  "test/cli/application.test.ts",
  "test/nats/app.test.ts",
  "test/postgres/{app,orms}.test.ts",
  "test/web/gateway/page.test.ts",
];
