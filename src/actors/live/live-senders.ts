/**
 * How `sendToActor` reaches the live kinds that this process has declared. `liveKind` enters each kind here, so that a
 * program without live actors does not load their code.
 */
import type { Endpoint } from "../../node-api/node.js";
import type { MachineMessage } from "../kind/messenger.js";

export type LiveSender = (
  node: Endpoint,
  message: MachineMessage,
  options: { signal?: AbortSignal },
) => Promise<unknown>;

/** By the kind's name, of which the latest declaration counts, and by its settings. */
export const liveSenders = { byName: new Map<string, LiveSender>(), bySettings: new WeakMap<object, LiveSender>() };
