/** What a bootstrap asks a new cluster to restore. The leader plans each thing against the rows that it has by then, and checks the whole. */
import { chooseForNewCluster } from "@aether/core/internal/cluster/backup-format/node-things";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { settings } from "@aether/core/internal/cluster/setting/state";
import { byText } from "@aether/core/internal/kernel/sort-steps";
import { registry } from "@aether/core/internal/registry";
import type { StagedThing } from "@aether/node/internal/cluster/backup/restore-runner";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { settingsRoute } from "../settings/setting.ts";

/** In the registry's order. A default setting that the old cluster had removed is asked to be absent. */
export async function listDesiredThings(api: Api, backedUp: readonly WantedThing[]): Promise<readonly StagedThing[]> {
  const things = new Map<string, StagedThing>();
  for (const { key: id, version, index } of (await allItems(api, settingsRoute, {})).items)
    things.set(`${settings.name}/${id}`, { noun: settings.name, id, version, index, wanted: undefined });
  for (const thing of chooseForNewCluster(registry, backedUp)) {
    const key = `${thing.noun}/${thing.id}`;
    things.set(key, { version: 0, index: 0, ...things.get(key), ...thing });
  }
  const byNoun = Map.groupBy(things.values(), ({ noun }) => noun);
  return registry.nouns.flatMap(({ name }) => byNoun.get(name)?.toSorted((one, other) => byText(one.id, other.id)) ?? []);
}
