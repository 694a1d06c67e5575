/** One interface for all that can cut a node's power. */
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import type { BootOrder } from "@aether/core/internal/fencing/power/events";

/** How long a management processor may show the old state after an order: what Ironic allows (power_state_change_timeout). */
export const hardwareObeyMs = 60_000;

export interface PowerReading {
  /** `off` only if nothing can run or resume there. A machine that is paused, or on its way down, is `changing` or `on`. */
  readonly power: "on" | "off" | "changing" | "unknown";
  /** Who was asked and what it said, for people. */
  readonly evidence: string;
  /** The UUID of the system that it switches, in lower case, if it names one. */
  readonly systemUuid?: string;
  /** Nothing shows that the device is this node's and not another host's. */
  readonly isUnverified?: true;
}

/**
 * Calls come one at a time, and each ends within a limit of its own. A failure is an `Error` whose message goes into the log: it names the
 * cause, and no secret.
 */
export interface FenceDevice {
  /** Asks again each time. */
  read(): Promise<PowerReading>;
  /** Without asking the operating system. Resolves when the order is accepted, which proves nothing. */
  set(action: "on" | "off" | "reset"): Promise<void>;
  /** How long the device may still show the old state after an order, if that is longer than usual. */
  readonly obeyMs?: number;
  /** Only a BMC has it. */
  readonly boot?: BootControl;
  /** Gives sessions back, also after an abort. It never fails. */
  close(): Promise<void>;
}

export type BootDevice = "pxe" | "cdrom" | "usb";

export interface BootControl {
  /** Only reads. Throws if the BMC shows that it cannot do this. */
  check?(order: BootOrder): Promise<void>;
  /** For the next boot only, under UEFI. `isVirtual`: the device is the drive that `insert` has filled. */
  once(device: BootDevice, isVirtual?: boolean): Promise<void>;
  /** Both resolve when the BMC shows it done. `insert` says as which device the system sees the image at that URL. */
  readonly media?: { insert(image: string): Promise<BootDevice>; eject(): Promise<void> };
}

/** After `signal` has aborted, no order goes out. */
export type OpenFenceDevice = (node: string, level: PowerFenceLevel, signal: AbortSignal) => Promise<FenceDevice>;

/** Gives the value of a `${secrets:…}` reference on this member. */
export type ResolveSecret = (reference: string) => Promise<string>;
