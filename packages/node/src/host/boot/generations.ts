/**
 * The paths and boot parameters that the initramfs of Aether's system and the agent share. A generation is one version of that system on
 * the machine's disk: docs/internals/maintenance.md.
 */

/** The generation that the installer wrote: the root partition itself. Any other is named by the start of its artifact's digest. */
export const installedGeneration = "0".repeat(16);

/** From the root of the partition. It has a folder for each generation. */
export const generationsFolder = "aether/systems";

/** In a generation's folder. */
export const generationFiles = {
  root: "root.ext4",
  boot: "boot.efi",
  /** The overlay's folders: all that was changed since the image. */
  upper: "upper",
  work: "work",
  /** For the shell: the numbers that this machine has for the image's users and groups, where they differ. */
  numbers: "numbers",
  /** Made when the image's files have those numbers. What changes later is drift. */
  prepared: "prepared",
  /** The boot id of the first boot since the agent armed a trial. */
  started: "started",
  /** That boot's kernel messages, and a copy of /dev/vcsa. A trial writes both again every few seconds. */
  console: "console",
  screen: "screen",
  /** For the installed system, if it has no fsck.fat: that of a staged image. */
  fsck: "fsck.fat",
  /** The agent's own. Written when all else is verified. */
  record: "system.json",
} as const;

/** At shutdown systemd leaves mounts below this folder to the last, and makes them read-only. */
export const initramfsFolder = "/run/initramfs";
/** The root partition, while another generation than the installed one runs. */
export const partitionMount = `${initramfsFolder}/disk`;
/** Exists during a trial. It has a file for each watchdog that the initramfs started, with the pid of its feeder if it has one. */
export const trialWatchdogsFolder = `${initramfsFolder}/watchdogs`;
/** Exists during a trial. With `RuntimeWatchdogSec` systemd would feed softdog for ever, where that is the first watchdog. */
export const trialManagerFile = "/run/systemd/system.conf.d/zz-aether-trial.conf";

/** Folders of the root partition that all generations share. */
export const sharedFolders = ["var", "root", "home", "srv"];
/** Folders inside the shared ones that each generation keeps for itself, because they describe its packages. */
export const packageFolders = ["var/lib/dpkg", "var/lib/apt", "var/lib/ucf", "var/cache/debconf"];

/** The longest timeout of softdog. */
export const trialSecondsMax = 65_535;

export interface BootParameters {
  /** The name of the root partition. */
  readonly root: string;
  readonly generation: string;
  /** When the watchdog resets the machine. 0: never. */
  readonly trialSeconds: number;
}

/** The text always has the same length, so that it can be replaced in place inside a unified kernel image (UKI). */
export const parametersText = ({ root, generation, trialSeconds }: BootParameters): string =>
  `aether.root=${root} aether.system=${generation} aether.trial=${String(trialSeconds).padStart(5, "0")}`;

/** As a system is built. The installer changes only the root. */
export const blankParameters = parametersText({ root: "aether-root-00000000", generation: installedGeneration, trialSeconds: 0 });

export interface FoundParameters extends BootParameters {
  readonly at: number;
  /** False for a system that has only the root. */
  readonly hasTrials: boolean;
}

/** In a kernel's command line, or in the start of a UKI read as Latin-1. Null: it is not of Aether's system. */
export function findParameters(text: string): FoundParameters | null {
  const found = /aether\.root=(aether-root-[0-9a-f]{8})(?: aether\.system=([0-9a-f]{16}) aether\.trial=(\d{5}))?/.exec(text);
  if (found === null) return null;
  const [, root = "", generation, seconds = "0"] = found;
  const hasTrials = generation !== undefined;
  return { root, generation: generation ?? installedGeneration, trialSeconds: Number(seconds), at: found.index, hasTrials };
}
