/** What is kept of a thrown value: plain JSON of bounded size. Tasks and workflow steps store their failures in this form. */
export interface StoredError {
  /** The error's `name`. Absent if the thrown value had none. */
  readonly name?: string;
  readonly message: string;
  /** The error's `code`, if it had one. */
  readonly code?: string;
  /** The first lines of the stack trace. */
  readonly stack?: string;
  /** The `details` of a `HandlerError`, the `reason` of a `RequestRefusedError`, the fields of a thrown object, or a cause that is no error. */
  readonly details?: unknown;
  readonly cause?: StoredError;
  /** The first parts of an `AggregateError`. */
  readonly errors?: readonly StoredError[];
}

/** Returns the error's `name` if that names a class. Only an `Error` has a stack; another object's `name` may be a customer's. */
export function classNameOf({ name, stack }: StoredError): string | undefined {
  return stack !== undefined || /(?:Error|Exception)$/.test(name ?? "") ? name : undefined;
}
