import { defineEvent } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";

export const BackupKeyRecorded = defineEvent({ type: "BackupKeyRecorded", v: 1, level: levelFor("accessScopes"), fields: {} });
