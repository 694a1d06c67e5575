/** The disk drivers of this release. Each is loaded when it is first needed. */
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import type { DiskDriver } from "../../workloads/runtime/runtime.ts";
import { folderDriver } from "./folder.ts";

/** With `isLimited` of a volume's order, where the driver may have to make the volume. */
export type DriverChoice = Storage & { readonly isLimited?: true | undefined };

export async function loadDriver(dataDir: string, { driver, location, options, isLimited }: DriverChoice): Promise<DiskDriver> {
  const folders = async () =>
    location === undefined
      ? folderDriver(dataDir, { isLimited: isLimited === true })
      : new (await import("./shared-folder.ts")).LocatedDriver(location);
  switch (driver) {
    case "folder":
      return folders();
    case "qcow2":
      return new (await import("./qcow2.ts")).Qcow2Driver(await folders());
    case "shared":
      return new (await import("./shared-folder.ts")).SharedDriver();
    case "nfs":
      return new (await import("./nfs.ts")).NfsDriver(location ?? "", options);
    case "cloud":
      return new (await import("./cloud.ts")).CloudDriver(location);
    case "zfs":
      return new (await import("./zfs.ts")).ZfsDriver();
    case "lvm":
      return new (await import("./lvm.ts")).LvmDriver();
    default:
      throw new Error(`this agent does not know ${driver}; upgrade it`);
  }
}
