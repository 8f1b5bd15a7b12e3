/** The cores of the nodes whose live actors close their own sockets during the stop, which must not wait for those. */
export const closesOwnSockets = new WeakSet<object>();
