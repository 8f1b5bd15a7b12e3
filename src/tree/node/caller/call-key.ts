/** The option `key` of a call, by which a target with several members chooses one. */
import { boundedText, record } from "../../../base/option-checks.js";
import type { Meta } from "../../protocol/messages.js";

/** A call's `key` travels as this header, which relays of any version pass on. */
export const KEY_HEADER = "pool-key";
const KEY_LENGTH_MAX = 256;

/** @throws InvalidOptionError */
export function withKey(meta: Meta | null, key: string): Meta {
  boundedText("key", key, KEY_LENGTH_MAX);
  return { ...record("meta", meta ?? {}), [KEY_HEADER]: key };
}

/** A key is meant for one pool: the calls that a handler makes do not inherit it. */
export function withoutKey(meta: Meta | null): Meta | null {
  if (meta?.[KEY_HEADER] === undefined) return meta;
  const others = Object.entries(meta).filter(([name]) => name !== KEY_HEADER);
  return others.length === 0 ? null : Object.fromEntries(others);
}
