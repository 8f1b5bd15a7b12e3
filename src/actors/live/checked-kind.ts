/** Makes a live kind and its sender, without declaring either in this process. */
import { type AnyStateMachine, createMachine } from "xstate";
import { callable, known, oneOf, positiveInteger, record } from "../../base/option-checks.js";
import { assertSchema } from "../../tree/node/options/commands.js";
import { resolveRoutes } from "../../statechart/routes-option.js";
import { assertSupportedMachine } from "../../statechart/xstate-version.js";
import { assertKindName } from "../kind/actor-kind.js";
import type { LiveSender } from "../kind/messenger.js";
import { LiveKindHandle } from "./live-actors-of.js";
import type { LiveKind, LiveKindOptions, LiveKindSettings } from "./live-kind.js";
import { liveActors } from "./live.js";

/** For a kind that only other processes have declared. The replica that runs an actor checks its events. */
export function senderByName(name: string): LiveSender {
  return senderOf(checkedKind(name, createMachine({}), {}));
}

export function senderOf<Machine extends AnyStateMachine, Context>(kind: LiveKind<Machine, Context>): LiveSender {
  return (node, message, wait) => LiveKindHandle.sendAs(liveActors(node).of(kind), message, wait);
}

/** @throws InvalidOptionError */
export function checkedKind<Machine extends AnyStateMachine, Context>(
  name: string,
  machine: Machine,
  options: LiveKindOptions<Machine, Context>,
): LiveKind<Machine, Context> {
  assertKindName("name", name);
  assertSupportedMachine("machine", machine);
  known("options", record("options", options), [
    "publicContext",
    "events",
    "routes",
    "restart",
    "actorsMax",
    "queueMax",
  ]);
  const { publicContext, events, restart = "temporary", actorsMax = 100_000, queueMax = 10_000 } = options;
  if (events !== undefined) assertSchema("events", events);
  const routes = resolveRoutes("routes", machine, options.routes);
  const settings: LiveKindSettings<Context> = {
    publicContext: publicContext === undefined ? undefined : callable("publicContext", publicContext),
    events,
    routes,
    validationTimeoutMs: 10_000,
    restart: oneOf("restart", restart, ["temporary", "transient"]),
    actorsMax: positiveInteger("actorsMax", actorsMax),
    queueMax: positiveInteger("queueMax", queueMax),
  };
  return Object.freeze({ name, machine, settings });
}
