/** Decides which instances start with MariaDB's binary log. Only a start turns it on, and the first one comes before any data can be recognised. */
import { supports } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import { databases } from "../../storage/database/state.ts";
import { backupPolicyOf } from "../spec/default-backup.ts";
import type { Template } from "../spec/spec.ts";
import { volumeIdOf } from "../spec/storage.ts";
import { workloads } from "../workload/state.ts";
import type { PlacementRow } from "./state.ts";

export function chooseBinaryLog(
  world: World,
  { workload, slot }: PlacementRow,
  template: Template,
): { readonly binaryLog?: "on" | "off" } {
  if (template.kind === "vm" || template.volumes.length === 0) return {};
  // A wrong guess costs nothing: no other program reads MariaDB's options.
  const runsServer = [...template.command, ...(template.container?.args ?? [])].some((word) =>
    /\b(?:mariadbd|mysqld)/.test(word),
  );
  const volumes = template.volumes.filter((volume) => {
    const known = world.get(databases, volumeIdOf(workload, slot, volume))?.row.database;
    return known === undefined ? runsServer || /^\/var\/lib\/mysql\/?$/.test(volume.path) : known.engine === "mariadb";
  });
  if (volumes.length === 0 || !supports(world, "databases")) return {};
  const policy = backupPolicyOf(world, world.get(workloads, workload)?.row.spec);
  if (policy?.schedule === undefined || policy.restoreWindowMs === 0) return { binaryLog: "off" };
  return { binaryLog: volumes.some(({ name }) => policy.volumes?.includes(name) !== false) ? "on" : "off" };
}
