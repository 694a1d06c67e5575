/** What each disk driver can do. Rules and agents ask this table; only a driver's own code compares its name. */

export interface DriverAbilities {
  /**
   * Who has the data. `node`: one node. `shared`: a file server that every node reaches.
   * `mirrored`: a few nodes, each of which gets every write. Such a volume has one fixed size, and follows one instance.
   */
  readonly reach: "node" | "shared" | "mirrored";
  /** `folder`: the files themselves. `image`: one disk image, which holds its snapshots too. `pooled`: a dataset or device of a pool. */
  readonly form: "folder" | "image" | "pooled";
  /** The key of the node's pool from which it takes its room. */
  readonly pool?: "zfs" | "lvm";
  /** What a volume's `location` means. Without one, the agent's settings say where the volumes are. The leader chooses a `disk`. */
  readonly location?: "folder" | "export" | "disk";
  /** How a replica gets the changes: file by file, from the QEMU that has the disk open, or as the stream of one volume's snapshots. */
  readonly replicatesBy?: "files" | "qemu" | "snapshots";
  /** A process's volume is a file system on a device, so the kernel knows how full it is. */
  readonly hasOwnFileSystem?: true;
}

const drivers = {
  folder: { reach: "node", form: "folder", location: "folder", replicatesBy: "files" },
  zfs: { reach: "node", form: "pooled", pool: "zfs", replicatesBy: "snapshots" },
  lvm: { reach: "node", form: "pooled", pool: "lvm", replicatesBy: "qemu", hasOwnFileSystem: true },
  shared: { reach: "shared", form: "folder" },
  nfs: { reach: "shared", form: "folder", location: "export" },
  qcow2: { reach: "node", form: "image", location: "folder", replicatesBy: "qemu" },
  drbd: { reach: "mirrored", form: "pooled", pool: "lvm", hasOwnFileSystem: true },
  cloud: { reach: "node", form: "folder", location: "disk" },
} as const satisfies Record<string, DriverAbilities>;

export type DriverName = keyof typeof drivers;
export const driverNames = Object.keys(drivers) as readonly DriverName[];

const byName: Readonly<Record<string, DriverAbilities | undefined>> = drivers;

/** A driver of a later release has no ability that this one knows. */
export const abilitiesOf = (driver: string): Partial<DriverAbilities> => byName[driver] ?? {};

export const isMirrored = (driver: string): boolean => abilitiesOf(driver).reach === "mirrored";
export const isImage = (driver: string): boolean => abilitiesOf(driver).form === "image";
/** The pool takes its snapshots at once. */
export const isPooled = (driver: string): boolean => abilitiesOf(driver).form === "pooled";
/** It names a file server, which the node mounts. */
export const isExport = (driver: string): boolean => abilitiesOf(driver).location === "export";
/** It lies on a vendor's disk, which one node has at a time, and which can move to another in its zone. */
export const isOnCloudDisk = (driver: string): boolean => abilitiesOf(driver).location === "disk";
/** It lies in a folder of one node, as files or as an image. */
export const isInNodeFolder = (driver: string): boolean => abilitiesOf(driver).location === "folder";
/** One node at a time has its files: in a plain folder, or on a cloud disk. */
export const hasFilesOnNode = (driver: string): boolean => isPlainFolder(driver) || isOnCloudDisk(driver);
/** Its files lie in a folder of one node. */
export const isPlainFolder = (driver: string): boolean => isInNodeFolder(driver) && !isImage(driver);
