import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { receiverConditions } from "./conditions.ts";
import { eventsToSet, receiverRules } from "./decide.ts";
import { receiverEvents, ReceiverPaused, ReceiverRemoved } from "./events.ts";
import { receiverRoutes } from "./routes.ts";
import { evolveReceiver, receivers, untold, type ReceiverRow } from "./state.ts";
import { ReceiverSpec } from "./target.ts";

/** One that a restore makes is paused in the same entry, so that neither a drill nor a copy of the cluster pages anybody. */
const backup: BackupCodec<ReceiverRow> = {
  folder: "receivers",
  v: 1,
  upcast: {},
  wanted: ({ spec }) => spec,
  observed: ({ spec: _spec, ...observed }) => observed,
  row: (wanted, observed) => ({ ...untold, ...(observed as object), spec: wanted as ReceiverSpec }),
  restore: (id, now, wanted) =>
    wanted === undefined
      ? [ReceiverRemoved.of(id, {})]
      : decoded(ReceiverSpec, wanted, (spec) => [
          ...eventsToSet(id, now, spec),
          ...(now === undefined ? [ReceiverPaused.of(id, { why: "restored" })] : []),
        ]),
};

export const receiver = defineNoun({
  ...receivers,
  events: receiverEvents,
  commands: receiverRules,
  evolve: evolveReceiver,
  routes: [receiverRoutes],
  conditions: receiverConditions,
  backup,
});
