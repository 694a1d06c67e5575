import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { Index, text } from "../../kernel/fields.ts";
import { consentFields } from "../../cluster/consent/commands.ts";
import { DeploymentId } from "../release/release.ts";
import { Traffic } from "../routing/traffic-shape.ts";
import { Readings } from "./events.ts";

const operator = { roles: ["operator"], tenants: "own", id: DeploymentId } as const;
const flag = Schema.optionalKey(Schema.Boolean);

export const reasonField = { reason: Schema.optionalKey(text(200)) };
/** `full` promotes straight to the last step. `force` promotes although the verdict is "worse". */
export const promoteFields = { full: flag, force: flag, ...reasonField };

export const rollBackFields = { ...reasonField, ...consentFields };

export const PromoteDeployment = defineCommand({ ...operator, type: "PromoteDeployment", fields: promoteFields });
export const PauseDeployment = defineCommand({ ...operator, type: "PauseDeployment", fields: reasonField });
export const ResumeDeployment = defineCommand({ ...operator, type: "ResumeDeployment", fields: reasonField });
export const RollBackDeployment = defineCommand({ ...operator, type: "RollBackDeployment", fields: rollBackFields });
export const CompleteDeployment = defineCommand({ ...operator, type: "CompleteDeployment", fields: reasonField });

/** The leader's commands. `stage` is the id of the `Stage` (state.ts) that was measured; a command for an outdated stage changes nothing. */
const leader = { roles: ["member"], id: DeploymentId } as const;
export const NoteCounters = defineCommand({ ...leader, type: "NoteCounters", fields: { stage: Index, readings: Readings } });
export const JudgeDeployment = defineCommand({
  ...leader,
  type: "JudgeDeployment",
  fields: { stage: Index, stable: Traffic, candidate: Traffic, isReproduced: Schema.optionalKey(Schema.Literal(true)) },
});
