import { defineEvent } from "../../kernel/define.ts";

export const BackupKeyRecorded = defineEvent({ type: "BackupKeyRecorded", fields: {} });
