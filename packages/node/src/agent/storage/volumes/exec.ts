/** Runs a command in a volume whose instance does not run, to copy files in or out (docs/internals/cluster/streams.md#copies-at-rest). */
import { stat } from "node:fs/promises";
import type { VolumeAccess } from "@aether/core/internal/workloads/exec/routes";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import { resolveAccount } from "../../workloads/runtime/account.ts";
import { isTenantUid } from "../../workloads/runtime/confinement.ts";
import { execute } from "../../workloads/runtime/execution.ts";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import { systemPath } from "../../workloads/runtime/shim.ts";
import type { VolumeSources } from "./volumes.ts";

/**
 * mount(8) before 2.38, as in Ubuntu 22.04, ignores the option `nosymfollow`. This sets it by mount_setattr(2), which has the number 442 on
 * all processors. -100 is AT_FDCWD, and 0x200000 is MOUNT_ATTR_NOSYMFOLLOW of Linux 5.14.
 */
const setNoSymfollow = `perl -e 'my ($path, $attributes) = ("/tmp", pack("Q4", 0x200000)); syscall(442, -100, $path, 0, $attributes, 32)'`;

/**
 * The workload has chosen the volume's links, and may change them during the copy, so the kernel must follow none. The mount point is one
 * that every user can reach. Arguments: folder, "ro" or "rw", setpriv's options for the user,
 * further capabilities.
 */
export const confined = `mount -n --bind -o "$2,nosymfollow,nodev,nosuid,noexec" "$1" /tmp
follows_no_link() { grep '^[^ ]* [^ ]* [^ ]* [^ ]* /tmp ' /proc/self/mountinfo | tail -n 1 | grep -q nosymfollow; }
follows_no_link || ${setNoSymfollow} 2>/dev/null || true
if ! follows_no_link; then
  echo 'a copy at rest needs Linux 5.10 and util-linux 2.38 on its node, or Linux 5.14 and perl; start the workload, and copy then' >&2; exit 1
fi
cd /tmp
user=\${3:-$(stat --format='--reuid=%u --regid=%g --clear-groups' .)}
capabilities=-all,+dac_override,+fowner$4
shift 4
exec setpriv $user --no-new-privs --inh-caps=-all --bounding-set=$capabilities "$@"`;

/** The command begins in the volume's top folder: as the process's user, or as that folder's owner for a container or a tenant. */
export async function execInVolume(
  { runtimes, view, node }: Pick<VolumeSources, "runtimes" | "view" | "node">,
  { id, writes, kind, user, setsOwners }: VolumeAccess,
  command: readonly string[],
): Promise<Execution> {
  const order = volumesInView.get(view(), id);
  if (order?.wanted !== "kept" || (order.holders?.primary ?? node) !== node)
    throw new Error(`the volume ${id} is not on ${node}`);
  if (setsOwners === true && process.getuid?.() !== 0)
    throw new Error(
      `the agent of ${node} does not run as root, so it cannot keep the files' owners; see: aether workload cp --help`,
    );
  const disks = await runtimes.driver(order);
  if (!(await disks.has(id))) throw new Error(`the data of volume ${id} is missing`);
  const disk = await (writes ? disks.attach(id, order.sizeBytes, "folder") : disks.attachReader(id));
  if (disk.type === "device") throw new Error(`the volume ${id} is a virtual machine's disk, which only that machine can read`);
  const isRoot = process.getuid?.() === 0;
  const environment = { PATH: systemPath };
  // No confinement without root: such a workload can reach all of the agent's files anyway, and its node may allow no namespaces.
  if (!isRoot && kind === "process") return execute({ command, environment, cwd: disk.path });
  const { uid = 0, gid = 0 } = (kind === "process" ? await resolveAccount(user) : undefined) ?? {};
  const isOfOwner = kind === "process" ? isTenantUid((await stat(disk.path)).uid) : setsOwners !== true;
  const asUserFromRoot = isOfOwner ? "" : `--reuid=${uid} --regid=${gid} --clear-groups`;
  const asUser = isRoot ? asUserFromRoot : "--keep-groups";
  const namespaces = ["unshare", "--mount", "--propagation=slave", ...(isRoot ? [] : ["--map-root-user"])];
  const capabilities = setsOwners === true ? ",+chown,+fsetid" : "";
  const script = ["/bin/sh", "-ec", confined, "sh", disk.path, writes ? "rw" : "ro", asUser, capabilities];
  return execute({ command: [...namespaces, ...script, ...command], environment, cwd: "/" });
}
