/** A copy from or to a volume whose instance does not run. Its path is the one that the instance would see. */
import { memberAccessRefusal } from "../../identity/admin/openings.ts";
import { scopeOf } from "../../identity/scope/rights.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { visibleWorkload, noWorkload, noVolume } from "../tenant/tenant-visibility.ts";
import { isolationRefusal } from "../tenant/policy.ts";
import { parentOf, restoreOf } from "../../storage/job/state.ts";
import { volumes, writerOf } from "../../storage/volume/state.ts";
import { placements } from "../placement/state.ts";
import { liveUsersOf } from "../placement/volume-users.ts";
import type { Template } from "../spec/spec.ts";
import { volumeIdOf } from "../spec/storage.ts";
import type { CopyRequest, VolumeAccess } from "./routes.ts";
import { openMoveOf } from "../../migration/volume/state.ts";
import { nameOfWorkload, nameOfVolume } from "../names/resolve.ts";

export interface AtRest {
  readonly node: string;
  readonly access: VolumeAccess;
  /** Inside the volume. It has no "..". */
  readonly path: string;
}

/** The request's `placement` is the name of an instance. */
export function locateAtRest(
  world: World,
  caller: Pick<Identity, "name">,
  name: string,
  request: CopyRequest,
): AtRest | Rejection {
  const template = visibleWorkload(world, caller, name)?.row.spec.template;
  if (template === undefined || !request.placement.startsWith(`${name}.`)) return noWorkload(name);
  const refusal = isolationRefusal(world, caller, template);
  if (refusal !== null) return refusal;
  const { kind, user } = template;
  if (kind === "vm")
    return reject(
      "conflict",
      "only a machine that runs can read its disks",
      `aether workload start ${nameOfWorkload(world, name)}`,
    );
  // The node connects from its own network, which tenants and scopes are kept away from.
  if (request.t === "pull" && (tenantOf(caller) ?? scopeOf(world, caller.name)) !== undefined)
    return reject("forbidden", "only the cluster's operators can have a node fetch from another host", "leave out --switch-over");
  const whole = "wholeVolume" in request ? request.wholeVolume : undefined;
  const found = whole === undefined ? entryAt(template, request.path) : entryNamed(template, whole.name);
  if (found === undefined) {
    const paths = template.volumes.map(({ path }) => path).join(", ") || "it has none";
    const why = request.t === "files" ? "" : "it is not running, so ";
    return reject("not_found", `${why}only its volumes can be reached: ${paths}`, "give a path in one of them");
  }
  const id = volumeIdOf(name, request.placement.slice(name.length + 1), found.entry);
  const volume = world.get(volumes, id);
  if (volume?.row.wanted !== "kept") return noVolume(id);
  const volumeName = nameOfVolume(world, id);
  if (found.entry.ofApplication === undefined && writerOf(volume) !== name)
    return reject("conflict", `the volume ${volumeName} belongs to ${writerOf(volume)}`, "copy through that workload");
  // Until the volume has been used, its folder may still hold data that another tenant's volume has left.
  if (volume.row.tenant !== null && !volume.row.used)
    return reject("conflict", `the volume ${volumeName} has no data yet`, `see: aether workload show ${name}`);
  const deletes = request.t === "files" && request.deletes;
  if (deletes && ["./", "."].includes(found.path))
    return reject("invalid", "that is the whole volume", `name a file or folder in it, or see: aether volume remove --help`);
  const writes = deletes || request.t === "upload" || request.t === "pull";
  if (writes && found.entry.readOnly === true)
    return reject("conflict", `the volume ${volumeName} is read-only`, "change its access first");
  const { node, promotion } = volume.row;
  if (promotion !== null || restoreOf(world, parentOf(id)) !== undefined)
    return reject(
      "conflict",
      `the volume ${volumeName} is being restored or promoted`,
      `try again later; see: aether volume show ${volumeName}`,
    );
  if (writes && openMoveOf(world, id) !== undefined)
    return reject(
      "conflict",
      `the volume ${volumeName} is being migrated`,
      `try again later; see: aether volume show ${volumeName}`,
    );
  const replacing = whole === undefined ? null : replacementRefusal(world, template, id);
  if (replacing !== null) return replacing;
  const access = { id, writes, kind, ...(user !== undefined && { user }), ...(whole && { setsOwners: true as const }) };
  return memberAccessRefusal(world, caller.name, node, template) ?? { node, path: found.path, access };
}

function replacementRefusal(world: World, { kind }: Template, id: string): Rejection | null {
  if (kind !== "container")
    return reject("invalid", "only a container's volume can be replaced as a whole", "see: aether workload cp --help");
  const volume = world.get(volumes, id);
  const ofWriter = volume === undefined ? [] : world.by(placements, "workload", writerOf(volume));
  const user = [...liveUsersOf(world, id), ...ofWriter].find(({ row }) => row.ended === null);
  if (user === undefined) return null;
  return reject(
    "conflict",
    `${user.row.workload} still uses the volume ${nameOfVolume(world, id)}`,
    `see: aether workload show ${nameOfWorkload(world, user.row.workload)}`,
  );
}

function entryNamed({ volumes: entries }: Template, name: string) {
  const entry = entries.find((each) => each.name === name);
  return entry && { entry, path: "." };
}

/** The innermost volume, as a container's may nest. */
function entryAt({ volumes: entries }: Template, written: string) {
  const parts: string[] = [];
  for (const part of written.split("/")) {
    if (part === ".." && parts.pop() === undefined) return undefined;
    if (!["", ".", ".."].includes(part)) parts.push(part);
  }
  const path = `${written.startsWith("/") ? "/" : ""}${parts.join("/")}`;
  const [entry] = entries
    .filter((each) => each.path !== "" && `${path}/`.startsWith(`${each.path}/`))
    .toSorted((a, b) => b.path.length - a.path.length);
  return entry && { entry, path: `.${path.slice(entry.path.length)}${written.endsWith("/") ? "/" : ""}` };
}
