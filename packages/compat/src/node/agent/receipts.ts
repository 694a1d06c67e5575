import * as current from "@aether/node/internal/agent/link/receipts";
import type { AgentPorts } from "@aether/node/internal/agent/ports";

const noLog: AgentPorts["log"] = { info: () => undefined, warn: () => undefined };

export class Receipts extends current.Receipts {
  constructor({ boot, clock }: Pick<AgentPorts, "boot" | "clock">) {
    super({ boot, clock, log: noLog });
  }
}
