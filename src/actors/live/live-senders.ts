/**
 * How `sendToActor` reaches the live kinds that this process has declared. `liveKind` enters each kind here, so that a
 * program without live actors does not load their code.
 */
import type { LiveSender } from "../kind/messenger.js";

/** By the kind's name, of which the latest declaration counts, and by its settings. */
export const liveSenders = { byName: new Map<string, LiveSender>(), bySettings: new WeakMap<object, LiveSender>() };
