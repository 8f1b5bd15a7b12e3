/** The two functions that settle a promise, kept until its outcome is known. */
export interface Settlers<Value = void> {
  readonly resolve: (value: Value) => void;
  readonly reject: (error: unknown) => void;
}
