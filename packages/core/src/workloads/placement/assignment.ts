/** A placement as its node's view has it, under "placement/ID". */
import type { Reservation } from "../bid/protocol.ts";
import type { ReloadSignal } from "../spec/keys/stored-values.ts";
import type { Template } from "../spec/spec.ts";
import type { Admission } from "./events.ts";
import type { Nic } from "../network/nic.ts";

/** The range of `userId`. No host account has such an id, and no workload file can name one, because `user` has at most nine digits. */
export const ownUserIds = { from: 0x60_00_00_00, to: 0x6f_ff_ff_ff } as const;

export interface Assignment {
  /** It never goes back to "running". */
  readonly wanted: "running" | "stopped";
  readonly workload: string;
  /** "0", "1", …; the node's name for a daemon. `workload.slot` names the instance, wherever it runs. */
  readonly slot: string;
  readonly type: "service" | "daemon" | "job";
  /** The epoch of the entry that placed it. A later placement of the instance has a higher one. */
  readonly generation: number;
  readonly index: number;
  /** When it changes, the node restarts the instance in place. */
  readonly run: number;
  /** When it changes, the node rewrites the files with secrets, and signals the instance if any differs. */
  readonly secretsChanged?: { readonly at: number; readonly signal: typeof ReloadSignal.Type };
  /** With `[peers]`, the program starts only once this is there. */
  readonly admission?: Admission;
  /** The due time that a scheduled job runs for, Unix milliseconds. */
  readonly dueAt: number | null;
  readonly tenant: string | null;
  /** The id of the service or job of an application that it runs for. In DNS, the names of that application apply. */
  readonly scope?: string;
  /** The names under which the node keeps its log. `release` is null for a job. */
  readonly origin?: { readonly application: string; readonly service: string; readonly release: number | null };
  readonly vlan: number | null;
  /** The first NIC of a bridged machine. */
  readonly nic?: Nic;
  /** One for each entry of `template.vm.nics`. */
  readonly furtherNics?: readonly Nic[];
  /** What the node must provide to isolate the instance from other tenants. The node checks this again before it accepts the placement. */
  readonly isolation?: readonly string[];
  /** It came by this live migration, so its disks exist and must not be recreated. `wasReady`: the guest passed its checks at the source. */
  readonly arrival?: { readonly migration: string; readonly wasReady: boolean };
  /** The attached volumes that the node is to close. Those that it is to open are in `template.volumes`. */
  readonly unplugs?: readonly { readonly volume: string; readonly index: number; readonly force: boolean }[];
  /** The ended placements on this node whose own files it starts with, newest first. Level 9. */
  readonly takesFilesOf?: readonly string[];
  /** The user id of a process that names no user. Absent: it has the node's default user. Level 9. */
  readonly userId?: number;
  /** Only if it may run MariaDB. `on`: a policy copies the log, so each start turns that on. `off`: only a start after a crash does. Level 9. */
  readonly binaryLog?: "on" | "off";
  readonly reservation: Reservation;
  readonly template: Template;
}

/** `ended`: the node keeps only its log until the placement leaves the view, and with `keepsFiles` (level 9) the instance's own files. */
export type PlacementView = Assignment | { readonly wanted: "ended"; readonly keepsFiles?: true };
