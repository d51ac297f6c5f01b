// The mysqld settings that all members last ran with. The operator keeps them in its ConfigMap, and
// new Pods and Jobs use them while a change is refused.

import { z } from "zod";
import { parseJson } from "../../base/json.ts";

export const ACCEPTED_SETTINGS_KEY = "accepted.json";

const acceptedSettingsSchema = z.object({
  /** spec.version. With another one, a server could convert the data in a refused upgrade. */
  version: z.string(),
  userText: z.string(),
  mysqld: z.record(z.string(), z.union([z.string(), z.number()])),
  /** hashConfigTexts() of the refused configuration. */
  refused: z.string().optional(),
});

export type AcceptedSettings = z.infer<typeof acceptedSettingsSchema>;

export const parseAcceptedSettings = (text = ""): AcceptedSettings | undefined =>
  acceptedSettingsSchema.safeParse(parseJson(text)).data;
