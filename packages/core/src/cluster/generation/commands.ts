/** What can be asked of the generation. */
import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { consentFields } from "../consent/commands.ts";
import { generationId } from "./state.ts";

const id = Schema.Literal(generationId);

/** Changes nothing if this cluster has already begun a generation. */
export const BeginGeneration = defineCommand({ type: "BeginGeneration", roles: ["member"], id, fields: {} });
/**
 * Answer `{abandoned}`. Only an operator can settle it while agents have not reported. Refused: `conflict` while one of them may have newer
 * data of a volume that is not in `confirmVolumes` (storage/volume/promotion-guard.ts).
 */
export const SettleGeneration = defineCommand({
  type: "SettleGeneration",
  roles: ["operator", "member"],
  id,
  fields: consentFields,
});
