/** What members ask an agent about its host, and its answer. Plain code: agents load it. */
import type { WantedPackages } from "../../config/package-settings.ts";

export interface HostCheckQuestion {
  /** Whether to begin a new run, unless one is under way. */
  readonly again: boolean;
  readonly packages?: WantedPackages;
}

/** Its body is a {@link HostCheckQuestion}, and its answer a {@link HostReport}. */
export const hostCheckTopic = "host-check";
/** Its body is `{steps: FixStep[]}`, and its answer a {@link HostReport}. The agent takes only those steps that its own checks have proposed. */
export const hostFixTopic = "host-fix";

export const checkNames = [
  "processes",
  "read-only-volumes",
  "containers",
  "forwarding",
  "machines",
  "uefi",
  "tpm",
  "network",
  "volume-moves",
  "volume-backups",
  "haproxy",
  "packages",
  "upgrades",
  "time",
  "cgroups",
  "swap",
  "bonds",
] as const;
export type CheckName = (typeof checkNames)[number];

/** "absent": an optional feature is not installed. "unknown": the check has not ended, or the host cannot tell. */
export const checkStates = ["passed", "absent", "unknown", "warning", "failed"] as const;
export const fixStates = ["running", "done", "failed"] as const;

/** `target` is a package, a file, or a service in words. */
export interface FixStep {
  readonly action: "install" | "write" | "enable";
  readonly target: string;
}

export interface Finding {
  readonly state: (typeof checkStates)[number];
  readonly found: string;
  readonly remedy?: string;
  /** What `--fix` would do about it. */
  readonly fix?: readonly FixStep[];
}

export const stillInstalling: Finding = { state: "unknown", found: "the machine is still installing its packages" };

export interface HostCheck extends Finding {
  readonly name: string;
}

export interface HostReport {
  readonly checks: readonly HostCheck[];
  /** False while checks or a fix are running. */
  readonly isComplete: boolean;
  /** The fix that is running, or after which these checks have run. */
  readonly fix?: { readonly state: (typeof fixStates)[number]; readonly why?: string };
}

export const stepText = ({ action, target }: FixStep): string => `${action} ${target}`;
