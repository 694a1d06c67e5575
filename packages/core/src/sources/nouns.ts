import { decoded } from "../kernel/declared-backup.ts";
import type { Domain } from "../kernel/domain.ts";
import { defineNoun, type BackupCodec, type Noun } from "../kernel/noun.ts";
import type { Registry } from "../kernel/registry.ts";
import { applyRule } from "./apply/decide.ts";
import { declarationRoutes } from "./apply/fleet-routes.ts";
import { applyRoutes } from "./apply/routes.ts";
import { stakesRoutes } from "./data-guard/routes.ts";
import { fileRoutes } from "./file/routes.ts";
import { parseId } from "./object/object.ts";
import { objectRoutes } from "./object/routes.ts";
import { ownershipRules } from "./ownership/decide.ts";
import { OwnerRemoved, OwnerSet, Ownership, ownershipEvents } from "./ownership/events.ts";
import { ownerRoutes } from "./ownership/routes.ts";
import { evolveOwnership, ownerships, type OwnershipRow } from "./ownership/state.ts";
import { backupKey } from "./backup-key/backup-key.ts";

/** Its other nouns are made in registry.ts, because a plan needs the commands of all other domains. */
export const sourcesDomain: Domain = {
  nouns: [backupKey],
  routes: [objectRoutes, applyRoutes, fileRoutes, stakesRoutes, declarationRoutes],
};

const backup: BackupCodec<OwnershipRow> = {
  folder: "owners",
  v: 1,
  upcast: {},
  wanted: ({ drift: _drift, ...ownership }) => ownership,
  observed: ({ drift }) => ({ drift }),
  row: (wanted, observed) => ({ drift: null, ...(wanted as Ownership), ...(observed as object | undefined) }),
  restore: (id, _now, wanted) =>
    wanted === undefined ? [OwnerRemoved.of(id, {})] : decoded(Ownership, wanted, (ownership) => [OwnerSet.of(id, ownership)]),
};

/** `registry` has the commands that an apply tries. It is a function, because this noun is one of its nouns. */
export const ownershipNoun = (registry: () => Registry): Noun =>
  defineNoun({
    ...ownerships,
    events: ownershipEvents,
    commands: [applyRule(registry), ...ownershipRules],
    evolve: evolveOwnership,
    routes: [ownerRoutes],
    backup: {
      ...backup,
      nodeOf: (id) => {
        const { kind, name } = parseId(id);
        return registry().noun(kind)?.backup?.nodeOf?.(name, undefined);
      },
    },
  });
