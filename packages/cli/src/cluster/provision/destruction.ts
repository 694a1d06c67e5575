/** A provider's part of `aether cluster destroy`. */
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shown } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export interface DoomedCluster {
  readonly call: Invocation;
  readonly shell: Shell;
  readonly name: string;
  readonly folder: ClusterFolder;
  /** Null if it is missing or damaged. The machines are then found by their labels. */
  readonly journal: Journal | null;
  /** From `--config`, or null. */
  readonly file: Pick<Journal, "settings"> | null;
  /** How many members and agents it is known to have. */
  readonly nodeCount: number;
}

/** What the provider has found of the cluster. Nothing is changed before `carryOut`. */
export interface Destruction {
  readonly nodes: readonly string[];
  /** The beginning of the path of each folder that it deletes on the nodes. */
  readonly erasedPath: string;
  /** The shared volumes of a local cluster lie in its folder. */
  readonly erasesShared?: true;
  /** Cloud disks would stay, and `--volumes` would delete them. */
  readonly sparesDisks?: boolean;
  readonly dryRun: () => Promise<Shown>;
  /** Throws if it must not go ahead. It runs before the question, and again under the cluster's lock. */
  readonly check?: () => Promise<void>;
  /** Completes the question "this …". */
  readonly question: string;
  readonly carryOut: (report: (text: string) => void) => Promise<void>;
  /** Its text follows "NAME is destroyed: ". */
  readonly outcome: Shown;
  /** The folders of the cluster's backups that have stayed on the nodes' computers. */
  readonly findKeptBackups: () => Promise<readonly string[]>;
}
