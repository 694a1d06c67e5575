/** What the agent of an installed or adopted machine is told as the thing `machine/NAME`, and what it answers. */
import type { MachineInventory } from "../hardware/inventory.ts";
import type { DesiredSystem } from "./objects.ts";

export interface MachineView {
  /** Null for an adopted machine. */
  readonly system: DesiredSystem | null;
  /** It changes when the facts are to be read again. */
  readonly inspection: number;
  /** Reboot into the installer, but only from the boot `boot`, and only once for each `id`. The node is drained, or an operator used force. */
  readonly order: { readonly order: "boot-installer"; readonly id: number; readonly boot: string | null } | null;
}

/** The boot id is that of the receipt's stamp. */
export interface MachineReport {
  /** From the machine file; null without one. */
  readonly plan: string | null;
  readonly system: string | null;
  /** Null when they cannot be read. */
  readonly facts: MachineInventory | null;
  /** Why it cannot carry out the order, or read its facts. At most 500 characters. */
  readonly fault: string | null;
}
