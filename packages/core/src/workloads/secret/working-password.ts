import type { World } from "../../kernel/world.ts";
import { catalogs, catalogOf } from "../../storage/backup/state.ts";

/** The secret that has last opened the repository. The volumes of a workload share it, so the newest record among them counts for all. */
export function findWorkingPassword(world: World, volume: string, location: string): string | null | undefined {
  const [workload = ""] = volume.split(".", 1);
  return world
    .by(catalogs, "workload", workload)
    .flatMap(({ id }) => catalogOf(world, id).opened ?? [])
    .filter((opened) => opened.location === location)
    .toSorted((a, b) => a.index - b.index)
    .at(-1)?.secret;
}
