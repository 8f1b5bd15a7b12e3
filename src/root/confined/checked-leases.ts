/**
 * Remembers which leases hold only what their grants cover. Without it, the root would go through a lease's locks,
 * watches and workers at every request of a confined child.
 *
 * A lease is _checked_ against the grants under which it last passed that test, which are compared as JSON text.
 * Requests under the same grants keep it so, because they can add only what those allow.
 */
export class CheckedLeases {
  readonly #grantsByLease = new Map<string, string>();

  isChecked(lease: string, grants: string): boolean {
    return this.#grantsByLease.get(lease) === grants;
  }

  /** Records that these grants cover all that the lease holds. */
  checked(lease: string, grants: string): void {
    this.#grantsByLease.set(lease, grants);
  }

  /** Call it when a lease ends, or may gain something under other grants or none. Returns whether it was checked. */
  forget(lease: string): boolean {
    return this.#grantsByLease.delete(lease);
  }
}
