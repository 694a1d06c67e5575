/** The domains of an agent (docs/internals/controllers.md). */
import { deliveryModule } from "./delivery/module.ts";
import { hostCheckModule } from "./maintenance/host-check/module.ts";
import { maintenanceModule } from "./maintenance/module.ts";
import { spotNoticeModule } from "./maintenance/spot-notice/module.ts";
import type { AgentModule, AgentPart, AgentServices } from "./module-contract.ts";
import { logSinkModule } from "./monitoring/log-sink/module.ts";
import { monitoringModule } from "./monitoring/module.ts";
import { networkModule } from "./network/module.ts";
import type { Work } from "./ports.ts";
import { workloadsModule } from "./workloads/module.ts";
import { sshFilterModule } from "./workloads/private-ports/ssh-filter.ts";
import { factsModule } from "./sites/facts/module.ts";
import { backupFolderModule } from "./storage/backup/module.ts";
import { databaseModule } from "./storage/database/module.ts";
import { passwordModule } from "./storage/database/password-module.ts";
import { storageModule } from "./storage/module.ts";
import { volumeUsageModule } from "./storage/volumes/usage-module.ts";

/** Each wraps the work of those before it. */
const modules: readonly AgentModule[] = [
  workloadsModule,
  storageModule,
  volumeUsageModule,
  backupFolderModule,
  databaseModule,
  passwordModule,
  deliveryModule,
  networkModule,
  sshFilterModule,
  monitoringModule,
  logSinkModule,
  maintenanceModule,
  hostCheckModule,
  spotNoticeModule,
  factsModule,
];

export function startModules(services: AgentServices): Required<AgentPart> {
  const parts: AgentPart[] = [];
  let work: Work = services.work;
  for (const start of modules) {
    const part = start(services, work);
    parts.push(part);
    work = part.work ?? work;
  }
  return {
    work,
    topics: parts.flatMap(({ topics = [] }) => topics),
    close: async () => void (await Promise.all(parts.map(async (part) => part.close?.()))),
  };
}
