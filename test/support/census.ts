/** Counts which values are still alive. V8's compiler can hold a few for a moment, so wait for an exact count. */
import { setImmediate } from "node:timers/promises";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

export function census() {
  const refs: WeakRef<object>[] = [];
  function note<Value extends object>(value: Value): Value {
    refs.push(new WeakRef(value));
    return value;
  }
  async function alive(): Promise<number> {
    // A weak reference holds its value until the end of the event-loop iteration.
    await setImmediate();
    collect();
    return refs.filter((ref) => ref.deref() !== undefined).length;
  }
  return { note, alive };
}
