import { defineCommand } from "../../kernel/define.ts";
import { matching } from "../../kernel/fields.ts";
import { Collector } from "./events.ts";

const operators = { roles: ["operator"], id: matching(/^otlp$/, "otlp") } as const;

export const SetMetricsExport = defineCommand({ type: "SetMetricsExport", ...operators, fields: { collector: Collector } });
export const RemoveMetricsExport = defineCommand({ type: "RemoveMetricsExport", ...operators, fields: {} });
