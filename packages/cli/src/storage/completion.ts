import { quickly, readNames } from "../base/context/complete.ts";
import { allItems } from "../base/context/list-items.ts";
import { volumesRoute } from "../base/placement/volumes.ts";
import type { Complete } from "../base/terminal/command.ts";

export const complete: Complete = (_kind, prefix, call, shell) =>
  readNames(call, shell, async (api) => (await allItems(api, volumesRoute, { ...quickly, prefix })).items.map(({ id }) => id));
