/** What head office and the sites agree on. */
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
