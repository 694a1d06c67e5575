/** What members may ask an agent: to run the command of an alert, and to measure its disks. */
import { diskContentsTopic } from "@aether/core/internal/monitoring/disk-contents/protocol";
import type { AgentModule } from "../module-contract.ts";
import type { DiskMeter } from "./disk-contents/disk-meter.ts";

export const monitoringModule: AgentModule = ({ options, work }) => {
  let meter: DiskMeter | undefined;
  async function measureDisks() {
    const { openAgentMeter } = await import("./disk-contents/agent-contents.ts");
    meter ??= openAgentMeter(options.folder.path, work.pools);
    return meter.read();
  }
  return {
    topics: [
      ["alert-command", async (body) => (await import("./alert-command.ts")).runAlertCommand(options.folder.path, body as never)],
      [diskContentsTopic, measureDisks],
    ],
  };
};
