import { defineCommand } from "../../kernel/define.ts";
import { hex, text } from "../../kernel/fields.ts";
import { signedProfileFields } from "./events.ts";

/** `digest` is that of the plan which the person has seen. What only nodes can tell, the route has asked them before. */
export const AdoptSiteProfile = defineCommand({
  type: "AdoptSiteProfile",
  roles: ["operator"],
  id: text(16),
  fields: { ...signedProfileFields, digest: hex(16, 16) },
});
