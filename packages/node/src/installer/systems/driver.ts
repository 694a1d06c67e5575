/** The interface between the installer and each kind of operating system that it installs the installer: docs/internals/metal.md. */
import type { InstallPlan } from "@aether/core/internal/metal/install-protocol/objects";
import type { Host } from "../../host/boot/host.ts";
import type { FoundDisk } from "../../host/hardware/disks.ts";
import type { Partition } from "../../host/hardware/gpt.ts";
import type { Progress } from "../disk/write.ts";
import type { Identity } from "./identity.ts";

export interface Target {
  readonly box: Host;
  readonly plan: InstallPlan;
  readonly disk: FoundDisk;
  /** The other disks that the plan does not wipe. */
  readonly kept: readonly FoundDisk[];
  readonly espUuid: string;
  /** The size of the installer's own copy, for which the EFI system partition (ESP) should have room. */
  readonly installerBytes: number;
}

/** Creating a driver checks all that can be checked, and writes nothing. Its methods are called in this order, on a partitioned disk. */
export interface SystemDriver {
  readonly builtAt?: string | undefined;
  /** Aether's EFI system partition, its FAT label, and how much of it the driver will fill. */
  readonly esp: Partition;
  readonly espLabel: string;
  readonly espBytesUsed: number;
  /** The partitions to create before `write`, including `esp`. */
  readonly partitions: readonly Partition[];
  /** Writes the system, and rejects unless it has the plan's digest. The disk does not boot it yet. */
  write(progress: Progress): Promise<void>;
  configure(identity: Identity): Promise<void>;
  /** Returns the partition whose fallback loader now starts the system. */
  makeBootable(): Promise<Partition>;
}
