/**
 * Which of the features that XState has added since its oldest supported version the XState in use has. A test that needs
 * one is declared with `it.runIf(XSTATE_HAS.routes)`.
 */
import * as xstate from "xstate";

const withRoute = xstate.createMachine({ initial: "home", states: { home: { id: "home", route: {} } } });

function obeysMaxIterations(): boolean {
  const states = { a: { always: "b" }, b: { always: "c" }, c: { always: "d" }, d: {} };
  const machine = xstate.createMachine({ options: { maxIterations: 1 }, initial: "a", states });
  return xstate.createActor(machine).getSnapshot().status === "error";
}

function triesWildcardAfterGuard(): boolean {
  const machine = xstate.createMachine({ on: { go: { guard: () => false }, "*": { actions: () => {} } } });
  return xstate.createActor(machine).getSnapshot().can({ type: "go" });
}

export const XSTATE_HAS = {
  /** States with `route`, which the event `xstate.route` enters. */
  routes: withRoute.root.transitions.has("xstate.route"),
  /** `extend`, `createAction` and `createStateConfig` on the result of `setup`. */
  setupHelpers: "extend" in xstate.setup({}),
  /** `select`, `getAll`, `mapState` and the other functions that read an actor or a snapshot. */
  snapshotReaders: "mapState" in xstate && "select" in xstate.Actor.prototype,
  /** A machine's `options.maxIterations`. */
  maxIterations: obeysMaxIterations(),
  /** A wildcard takes an event that the guard of its exact transition has refused. */
  wildcardFallback: triesWildcardAfterGuard(),
};
