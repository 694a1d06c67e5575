/** What members may ask an agent to do for alerts. */
import type { Topics } from "../ports.ts";

export const monitoringTopics = (folder: string): Topics => [
  ["alert-command", async (body) => (await import("./alert-command.ts")).runAlertCommand(folder, body as never)],
];
