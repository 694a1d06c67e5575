/** Puts together the parts of an agent that act on its host. */
import type { Orders } from "../../ports.ts";
import { hostControl, ownFacts } from "./host-control.ts";
import { MachineReporter } from "./machine-reporter.ts";
import { Rebooter } from "./rebooter.ts";
import type { HostControlOptions } from "./with-host-control.ts";

export interface ManagedHost {
  obey(orders: Orders): void;
  /** Receipts, by thing. */
  readonly states: Readonly<Record<string, unknown>>;
}

export function openManagedHost(o: HostControlOptions): ManagedHost {
  const control = hostControl(o, ownFacts(), async () =>
    (await import("../../metal/boot-installer.ts")).bootInstallerNext(o.access()),
  );
  const inspect = async (root: string) => (await import("../../../host/hardware/inspect.ts")).inspectHardware(root);
  const rebooter = new Rebooter(o, control);
  const machine = new MachineReporter(o, control, { root: "/", inspect });
  return {
    obey(orders) {
      rebooter.obey(orders);
      machine.obey(orders);
    },
    get states() {
      return { ...rebooter.states, ...machine.states };
    },
  };
}
