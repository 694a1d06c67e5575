/** Refuses a `[volume_backup]` with faults. It would give no policy, and so end the volumes' backups unnoticed. */
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { reject, type Decision } from "../../kernel/command.ts";
import type { Proposal } from "../../kernel/guard.ts";
import { parseDefaultPolicy } from "../../workloads/spec/default-backup.ts";

export function guardDefaultBackups({ decision }: Proposal): Decision {
  const configured = decision.events.find((event) => event.type === ClusterConfigured.type);
  const [fault] = parseDefaultPolicy(configured?.["configuration"]).faults;
  return fault === undefined ? decision : reject("invalid", `[volume_backup]: ${fault.message}`, fault.hint);
}
