/** What the two ends of a standby need of their node. */
import type { StandbyOrder } from "@aether/core/internal/storage/standby/order";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import type { NodeWorkOptions } from "../../../node-work-options.ts";
import type { View } from "../../../ports.ts";
import type { OpenBeside } from "../../../workloads/runtime/beside.ts";
import type { DiskDriver } from "../../../workloads/runtime/runtime.ts";
import type { DatabasePorts } from "../ports.ts";

export interface StandbyPorts extends DatabasePorts, Pick<NodeWorkOptions, "link" | "address"> {
  readonly dataDir: string;
  readonly view: () => View;
  readonly driver: (storage: Storage) => Promise<DiskDriver>;
  readonly openBeside: OpenBeside;
  /** The agent's address in the private network, while the node has a router. */
  readonly privateAddress: () => string | undefined;
}

/** `settled` is false after a recovery, and for a view that the agent could not read whole: no data may go because of such a view. */
export interface Instruction {
  readonly order: StandbyOrder;
  readonly settled: boolean;
}
