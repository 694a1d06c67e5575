/** What can be asked of the catalogue. */
import { defineCommand } from "../../kernel/define.ts";
import { text } from "../../kernel/fields.ts";
import { BundleId, Signatures } from "./events.ts";
import { depotLimits } from "./names.ts";

/** `index` is the exact text of index.json. */
export const pushFields = { index: text(depotLimits.indexBytes), signatures: Signatures };

/** The index and all blobs must be artifacts already. */
export const PushRoleBundle = defineCommand({ type: "PushRoleBundle", roles: ["operator"], id: BundleId, fields: pushFields });
/** Answer `{id, role, version, freedBytes}`. */
export const RemoveRoleBundle = defineCommand({ type: "RemoveRoleBundle", roles: ["operator"], id: BundleId, fields: {} });
