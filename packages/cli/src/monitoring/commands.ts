import type { Domain } from "../base/terminal/command.ts";
import { alertGroups, alertCommands } from "./alerts/commands.ts";
import { dashboardCommands } from "./dashboard/commands.ts";
import { logSinkCommands, logSinkGroup } from "./log-sink/commands.ts";
import { otlpCommands } from "./otlp/commands.ts";
import { rehearseCommand } from "./rehearsal/commands.ts";
import { whyCommand } from "./why/commands.ts";

export const monitoring: Domain = {
  heading: "Monitoring",
  groups: [
    ...alertGroups,
    { path: ["dashboard"], summary: "See the fleet in a browser" },
    { path: ["dashboard", "session"], summary: "Browsers that are signed in, and unused links" },
    { path: ["cluster", "otlp"], summary: "Send metrics to an OpenTelemetry collector" },
    logSinkGroup,
  ],
  commands: [...dashboardCommands, ...alertCommands, whyCommand, rehearseCommand, ...otlpCommands, ...logSinkCommands],
  completion: { kinds: ["alert", "alert-rule", "receiver"], load: () => import("./completion.ts") },
};
