/** What the installer leaves for the agent, on the EFI system partition and in the system: docs/internals/metal.md. */
import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import type { MachineFile } from "@aether/core/internal/metal/install-protocol/calls";
import { writeAtomically } from "@aether/system/internal/durable-file";

/** What {@link espFiles}.settings holds: the cluster as the agent last knew it. */
export interface InstallerAccess {
  readonly addresses: readonly string[];
  /** In place of those in the image's token, which a recovery or a new CA makes useless. */
  readonly clusterId?: string;
  readonly pin?: string;
}

export interface InstalledFile extends MachineFile {
  /** The GUID of Aether's EFI system partition. */
  readonly esp: string;
  /** From the system's manifest, so that a rollout can tell an older one. */
  readonly builtAt?: string | undefined;
}

export const espName = "aether-esp";

export const espFiles = {
  /** What firmware starts from a disk for which it has no entry. */
  fallback: `EFI/BOOT/BOOT${process.arch === "arm64" ? "AA64" : "X64"}.EFI`,
  /** A short name beside the fallback: both entries lie in one sector of the folder, so renaming one over the other is one write. */
  trial: "EFI/BOOT/TRIAL.EFI",
  installer: "EFI/aether/installer.efi",
  settings: "EFI/aether/installer.json",
};

export const entryNames = { system: "Aether", installer: "Aether installer", trial: "Aether trial" };

/** Written under another name first, so that a power cut never leaves a part of it. */
export async function replaceFile(folder: string, file: string, content: Uint8Array | string): Promise<void> {
  const path = join(folder, file);
  await mkdir(dirname(path), { recursive: true });
  await writeAtomically(path, content, { flush: true });
}
