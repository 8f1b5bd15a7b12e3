/** What head office and the sites agree on. */
import { operation, stepType, task } from "fractal-tree/app";
import { z } from "zod";

export const TREE = "fleet";

/** The document that head office sends to a site. */
export const Settings = z.object({ priceCents: z.number().int().positive(), firmware: z.string().min(1) });
export type Settings = z.infer<typeof Settings>;

/** The state that a site reports. */
export const SiteState = z.object({
  /** The settings in use, or null before the first. */
  applied: Settings.nullable(),
  /** The latest document, if the site could not apply it. */
  rejected: z.object({ document: z.unknown(), reason: z.string() }).nullable(),
  alarms: z.array(z.string()),
});
export type SiteState = z.infer<typeof SiteState>;

export const Payment = z.object({ order: z.string().min(1), cents: z.number().int().positive() });
export type Payment = z.infer<typeof Payment>;

/** Created at a site, and booked at head office. The schema keeps a faulty site's input out of the books. */
export const sale = task("sale", operation({ input: Payment, output: z.void() }));

/** Created at head office, and paid out at a site. Its result is the text of the slip. */
export const refund = task("refund", operation({ input: Payment, output: z.string() }));

/** A step of head office's workflows that runs at a site. Its result is the number of paid orders. */
export const countOrders = stepType("countOrders", operation({ input: z.void(), output: z.number().int() }));
