/** What one run of `aether cluster scale` shares with its parts for clouds and hosts. */
import type { NodeAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import type { Journal } from "../../base/home/journal.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export interface Scaling {
  readonly shell: Shell;
  readonly connection: Connection;
  readonly folder: ClusterFolder;
  readonly withinMs: number;
  readonly inform: (text: string) => void;
  /** As last written; null on a computer that did not make the cluster, which then is in a cloud. */
  journal: Journal | null;
  /** With provider hosts. */
  hosts?: NodeProvisioner;
}

export interface NodeProvisioner {
  /** Resolves when the node that the cluster expects is on duty. */
  add(row: NodeAnswer): Promise<void>;
  /** Uninstalls a node that has left the cluster. */
  remove(name: string): Promise<void>;
}
