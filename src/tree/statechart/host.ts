/** Links a running actor system to the node that runs it, so that ready-made actor logic can find that node. */
const hosts = new WeakMap<object, object>();

/** Call this with `actor.system` before the actor starts. */
export function bindHost(system: object, node: object): void {
  hosts.set(system, node);
}

/** Returns undefined for a system that runs outside any node. */
export function hostOf(system: object): object | undefined {
  return hosts.get(system);
}
