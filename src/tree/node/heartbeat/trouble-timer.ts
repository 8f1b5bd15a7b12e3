/** The timer of troubles. Under `testApp`, they must come and go during `pass`, as well as in real time. */
import { isManual } from "../../../base/time/manual-clock.js";
import type { NodeCore } from "../core/core.js";

/** As `core.wait`, but a date that the test moves also ends the wait. Returns the function that cancels it. */
export function setTroubleTimer(core: NodeCore, callback: () => void, delayMs: number): () => void {
  const { clock } = core.options;
  if (!isManual(clock)) return core.wait(callback, delayMs);
  const cancel = (): void => {
    cancelInRealTime();
    clock.clearTimeout(onDate);
  };
  const fire = (): void => {
    cancel();
    callback();
  };
  const cancelInRealTime = core.wait(fire, delayMs);
  const onDate = clock.setAt(fire, clock.wallNow() + delayMs);
  return cancel;
}
