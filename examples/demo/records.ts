// The records that a correct run leaves behind, and their comparison with the real ones.
import { MONTHS } from "./subscription.js";

export const CUSTOMERS = Array.from({ length: 100 }, (_, index) => `customer-${index + 1}`);

/** Every tenth customer cannot be activated, so that the saga has something to undo. */
export function isBlocked(customer: string): boolean {
  return customer.endsWith("0");
}

const KINDS = ["subscriptions", "sign-up fees", "activations", "refunds", "monthly charges", "receipts"] as const;

/** One thing that has happened. A subscription is read from the application, and all else from the provider. */
export interface Entry {
  readonly kind: (typeof KINDS)[number];
  readonly customer: string;
  readonly month?: number;
  readonly state?: string;
}

export const EXPECTED: readonly Entry[] = CUSTOMERS.flatMap((customer): Entry[] => {
  if (isBlocked(customer))
    return [
      { kind: "sign-up fees", customer },
      { kind: "refunds", customer },
      { kind: "subscriptions", customer, month: 0, state: "rejected" },
    ];
  const months = Array.from({ length: MONTHS }, (_, index) => index + 1);
  return [
    { kind: "sign-up fees", customer },
    { kind: "activations", customer },
    ...months.map((month): Entry => ({ kind: "monthly charges", customer, month })),
    ...months.map((month): Entry => ({ kind: "receipts", customer, month })),
    { kind: "subscriptions", customer, month: MONTHS, state: "active" },
  ];
});

/** Compares entry by entry, so that a loss and a double cannot cancel out. An unexpected entry counts as doubled. */
export function compare(recorded: readonly Entry[]) {
  return KINDS.map((kind) => {
    const expected = EXPECTED.filter((entry) => entry.kind === kind).map(identityOf);
    const found = recorded.filter((entry) => entry.kind === kind).map(identityOf);
    const matched = expected.filter((identity) => found.includes(identity)).length;
    const lost = expected.length - matched;
    return { kind, expected: expected.length, found: found.length, lost, doubled: found.length - matched };
  });
}

function identityOf({ customer, month, state }: Entry): string {
  return `${customer}/${month}/${state}`;
}
