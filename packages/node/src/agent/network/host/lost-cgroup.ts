import { existsSync } from "node:fs";
import { join } from "node:path";
import { cgroupMount } from "../../workloads/runtime/cgroups.ts";
import type { Attachment } from "../plan.ts";

/** nftables refuses a whole table that names a cgroup which is gone, as when its task has ended while no agent ran. */
export function withoutLostCgroup(attachment: Attachment): Attachment {
  const { identity, ...rest } = attachment;
  const isLost = identity !== undefined && "cgroup" in identity && !existsSync(join(cgroupMount, identity.cgroup));
  return isLost ? rest : attachment;
}
