import { nameCell } from "@aether/core/internal/workloads/names/words";
import { quickly, readNames } from "../base/context/complete.ts";
import { allItems } from "../base/context/list-items.ts";
import { volumesRoute } from "../base/placement/volumes.ts";
import type { Complete } from "../base/terminal/command.ts";

/** The route filters by the start of the id, which a full name does not share. So the first page of all volumes is read too. */
const unfilteredMax = 1_000;

export const complete: Complete = (_kind, prefix, call, shell) =>
  readNames(call, shell, async (api) => {
    const lists = await Promise.all([
      allItems(api, volumesRoute, { ...quickly, prefix }),
      allItems(api, volumesRoute, { ...quickly, limit: unfilteredMax }),
    ]);
    const volumes = lists.flatMap(({ items }) => items);
    const names = [...volumes.map(nameCell(volumes, ({ id }) => id)), ...volumes.flatMap(({ fullName }) => fullName ?? [])];
    return [...new Set(names)].filter((name) => name.startsWith(prefix));
  });
