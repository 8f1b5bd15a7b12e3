/** Which suite each test file belongs to. A file that no list names runs in `npm test`. */

/** `npm run test:slow`: files that take over about eight seconds, except a few that `npm test` needs for their area. */
export const SLOW = [
  "test/{actors/cluster/{one-host,sharing},benchmarks/harness,compat/workflow-features,fuzz/floods}.test.ts",
  "test/{actors/{cluster/bulk,shard/overload},app/failover,observe/services,testing/test-{actor,app-hang}}.test.ts",
  "test/{actors/handoffs/{given-up,in-time,nobody-waits},app/{erasure,slow-folder},raft/folder}.test.ts",
  "test/{cli/folder-backup,postgres/{idle,long-snapshot,mixed-releases}}.test.ts",
  "test/chaos/app/short-run.test.ts",
  "test/cli/{actor-backup,actor-commands,compose,consensus,doctor*,runbook,serve,terminal,work-commands}.test.ts",
  "test/gateway/{current-pages,frameworks}.test.ts",
  "test/{compat/{older-root-handoffs,transactions},postgres/same-as-test-app,dashboard/operating}.test.ts",
  "test/dashboard/{application,inspector,machines,nodes,services}.test.ts",
  "test/{log/simulation/simulation,machine-node/rejected-events}.test.ts",
  "test/machines/{coordination-paths,supervisor-properties,{conflicts,tasks}/properties}.test.ts",
  "test/nats/{actor-state,actors,backup,chaos,cluster,deploys,direct-permissions,fuzz,generated-paths,half-open}.test.ts",
  "test/nats/{jet-stream-*,outage,overload,permissions,processes/*,raft-log,raft-recovery,schedules}.test.ts",
  "test/nats/{server-errors,services,versions,watch,workflow-features,workstream*}.test.ts",
  "test/node/{detection,generated-paths,unacknowledged}.test.ts",
  "test/package/{docstrings,required-programs,site}.test.ts",
  "test/postgres/{actor-state,connect-app,going-back,log,moves,server-limit,settings,transport,workflows}.test.ts",
  "test/postgres/cached-statements.test.ts",
  "test/{actors,pools,raft,services,services/tasks,workflows}/simulation/simulation.test.ts",
  "test/services/{faults,schedules/schedules,store-watch,tasks/{flow-control,late-result,workers}}.test.ts",
  "test/simulation/{clients/simulation,determinism,rollouts,routes/{capacity,simulation}}.test.ts",
  "test/supervision/{random-lives,scale,separate-{children,exits,load-errors,processes}}.test.ts",
  "test/{protocol/payload,workflows/{features/saga-simulation,places,store}}.test.ts",
  "test/workstreams/{fidelity,merge-recovery,stuck}.test.ts",
];

/** Long seeded runs. `npm test` runs them with `FEW_SEEDS`, and `npm run test:slow` with all their seeds. */
export const SEEDED = [
  "test/{actors/shard,machine-node}/differential.test.ts",
  "test/{fuzz/hostile-input,services/schedules/simulation,simulation/seeds-*}.test.ts",
  "test/machines/{barriers,workstreams}/properties.test.ts",
];

export const FEW_SEEDS = { FUZZ_RUNS: "5", SCHEDULE_SEEDS: "1", SEEDS: "4" };

/** Also in `npm run test:slow`: the public surface, stored data and rolling deploys of earlier releases. */
export const COMPATIBILITY = [
  "test/compat/{actor-history,backlog,older-actor-hosts,older-pages,rolling-app,rolling-deploy,stored-data,surface}.test.ts",
];

/** `npm run test:release`: smoke runs of the benchmarks, mutation runs, demos, examples and installations. */
export const RELEASE = [
  "test/benchmarks/smoke.test.ts",
  "test/**/mutation-runs.test.ts",
  "test/cli/{actors-demo,agreement,application,consensus-demo,demo,tasks,workflow}.test.ts",
  "test/compat/{previous-examples,without-stacks}.test.ts",
  "test/examples/**/*.test.ts",
  "test/gateway/page.test.ts",
  "test/{nats,postgres}/app.test.ts",
  "test/postgres/{backlog,dead-replicas,orms}.test.ts",
  "test/package/{docs-tutorial,git-url,next,tarball,xstate-types}.test.ts",
];

/** The release tests that run the package in their own process and need no internal module. They get the bundle. */
export const ON_THE_BUNDLE = ["test/{cli/application,gateway/page,nats/app,postgres/app,postgres/orms}.test.ts"];
