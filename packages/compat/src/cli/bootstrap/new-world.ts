/** Reads the rows of a new cluster that a restore may overwrite, so that the restore can be planned on this computer. */
import { MemoryWorld } from "@aether/core/internal/kernel/memory-world";
import type { Stored, World } from "@aether/core/internal/kernel/world";
import { registry } from "@aether/core/internal/registry";
import type { Api } from "@aether/cli/internal/base/context/api";
import { listItems } from "@aether/cli/internal/base/context/list-items";
import { settingsRoute } from "@aether/cli/internal/cluster/settings/setting";

/**
 * Nouns whose things are bound to one cluster: which machines there are, their identities and whether they are on duty. A new cluster
 * keeps its own, whatever the backup says.
 */
export const nounsOfThePlace: readonly string[] = registry.nouns
  .filter(({ backup }) => backup?.boundToCluster === true)
  .map(({ name }) => name);

const readers: Readonly<Record<string, (api: Api) => Promise<readonly Stored[]>>> = { setting: readSettings };
/** Nouns whose rows are read; a restore overrides what a new cluster has written of the others, and removes none of it. */
export const nounsRead: readonly string[] = Object.keys(readers);

/** The present rows, as a quorum confirms them. `nounsOfThePlace` are left out, because they are not restored. */
export async function readWorld(api: Api): Promise<World> {
  const world = new MemoryWorld(registry.nouns);
  for (const [noun, read] of Object.entries(readers)) for (const stored of await read(api)) world.put(noun, stored);
  return world;
}

async function readSettings(api: Api): Promise<readonly Stored[]> {
  const rows: Stored[] = [];
  for await (const { items } of listItems(api, settingsRoute, {})) {
    for (const { key, value, description, version, index, at } of items)
      rows.push({ id: key, version, index, at, row: { value, description } });
  }
  return rows;
}
