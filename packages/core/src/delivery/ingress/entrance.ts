/** The noun `entrance`. */
import * as Schema from "effect/Schema";
import { agents, isGone } from "../../cluster/agent/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { Controller } from "../../kernel/controller.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { levelSupports } from "../../kernel/features.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { CloseEntrance, ReportEntrance } from "./commands.ts";
import { entranceRules, unfitTrust } from "./decide.ts";
import { EntranceCloseOrdered, entranceEvents, EntranceOpened } from "./events.ts";
import { entranceFailed } from "./failed.ts";
import { proxyOf } from "./proxy-kind.ts";
import { entranceRoutes } from "./routes.ts";
import { EntranceSettings, type EntranceView } from "./settings.ts";
import { entrances, evolveEntrance, mayServe, type EntranceRow } from "./state.ts";
import { entrancesInView } from "./view-key.ts";
import { entranceAddressChanged } from "./public-hosts.ts";

/** Forgets the entrance of a node that has left, and one that was to close when its node was lost. */
const controller: Controller = {
  name: "entrances",
  reconcile: (world) =>
    [...world.all(entrances)].flatMap(({ id, row }) => {
      const agent = world.get(agents, id)?.row;
      const isOver = row.closing || agent === undefined || isGone(agent);
      return isOver && !mayServe(world, id) ? [CloseEntrance.of(id, {})] : [];
    }),
};

const Wanted = Schema.Struct({
  settings: EntranceSettings,
  ipv6: Schema.optionalKey(Schema.Literal(true)),
  closing: Schema.Boolean,
});

const backup: BackupCodec<EntranceRow> = {
  folder: "entrances",
  nodeOf: (id) => id,
  v: 1,
  upcast: {},
  wanted: ({ settings, ipv6, closing }) => ({ settings, ...(ipv6 && { ipv6 }), closing }),
  observed: ({ keptProxy, opened, report }) => ({ ...(keptProxy && { keptProxy }), opened, report }),
  row: (wanted, observed) => ({ ...(wanted as object), ...(observed as object) }) as EntranceRow,
  restore: (id, now, wanted, world) => {
    const close = now?.closing === false ? [EntranceCloseOrdered.of(id, {})] : [];
    if (wanted === undefined) return close;
    return decoded(Wanted, wanted, ({ closing, ...opened }) => {
      if (closing) return close;
      const isSame = now?.closing === false && isSameJson(now.settings, opened.settings) && now.ipv6 === opened.ipv6;
      if (isSame) return [];
      const refusal = world && unfitTrust(world, id, opened.settings);
      return refusal ? `${refusal.message}; ${refusal.hint}` : [EntranceOpened.of(id, opened)];
    });
  },
  // A route may get `tls = "cloud"`, or the cluster a load balancer, after the entrance was staged. A restore leaves both as before.
  check: (before, after, changed) => {
    const refusals = [...changed].flatMap((id) => {
      const row = after.get(entrances, id)?.row;
      return row === undefined || row.closing ? [] : (unfitTrust(before, id, row.settings) ?? []);
    });
    const [first] = refusals;
    return first === undefined ? null : { ...first, hint: "restore again, which leaves that entrance as it is" };
  },
};

export const entrance = defineNoun({
  ...entrances,
  events: entranceEvents,
  commands: entranceRules,
  evolve: evolveEntrance,
  controller,
  backup,
  routes: [entranceRoutes],
  conditions: [entranceAddressChanged, entranceFailed],
  view: {
    key: entrancesInView,
    to: "self",
    render: renderEntrance,
    receipt: ReportEntrance.type,
  },
});

function renderEntrance(row: EntranceRow, level: number, world: World): EntranceView {
  const { loadBalancers: _leaders, ...settings } = row.settings;
  const { ipv6, closing, opened } = row;
  // An older agent would restart its proxy for the other word.
  const proxy = levelSupports(level, "fixedProxies") ? proxyOf(world, row) : settings.proxy;
  return { ...settings, proxy, ...(ipv6 && { ipv6 }), closing, opened, lasting: true };
}
