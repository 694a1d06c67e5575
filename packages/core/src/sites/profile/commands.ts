import { defineCommand } from "../../kernel/define.ts";
import { hex, listOf, text } from "../../kernel/fields.ts";
import { signedProfileFields } from "./events.ts";

/**
 * Only a member submits it, for the person `by`, because only a member can say what the nodes have answered. `lacks`: what they lack.
 * `digest` is that of the plan which the person has seen.
 */
export const AdoptSiteProfile = defineCommand({
  type: "AdoptSiteProfile",
  roles: ["member"],
  id: text(16),
  fields: { ...signedProfileFields, digest: hex(16, 16), by: text(128), lacks: listOf(text(400), 16) },
});
