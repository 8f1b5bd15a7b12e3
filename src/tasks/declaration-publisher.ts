/** Lets an application publish the declarations of the handlers that `work` gets on one of its replicas. */

type Publisher = (handlers: Readonly<Record<string, object>>) => Promise<void>;

const publishers = new WeakMap<object, Publisher>();

export function setPublisher(node: object, publisher: Publisher): void {
  publishers.set(node, publisher);
}

/** Undefined for a node that is no replica. */
export function publisherOf(node: object): Publisher | undefined {
  return publishers.get(node);
}
