/** The noun `protection`. Operations begin and end it. It is in no backup, like them. */
import { dueIds } from "../../kernel/controller.ts";
import { nothing } from "../../kernel/command.ts";
import { defineCommand } from "../../kernel/define.ts";
import { NodeName } from "../../kernel/fields.ts";
import { defineNoun } from "../../kernel/noun.ts";
import { ProtectionEnded, protectionEvents } from "./events.ts";
import { evolveProtection, protections } from "./state.ts";

const ExpireProtection = defineCommand({ type: "ExpireProtection", roles: ["member"], id: NodeName, fields: {} });

export const protection = defineNoun({
  ...protections,
  events: protectionEvents,
  commands: [
    ExpireProtection.decidedBy((world, { id }, { at }) =>
      at >= (world.get(protections, id)?.row.until ?? Infinity) ? { events: [ProtectionEnded.of(id, {})] } : nothing,
    ),
  ],
  evolve: evolveProtection,
  controller: {
    name: "protections",
    reconcile: (_world, wakeup) => dueIds(wakeup, protections.name).map((id) => ExpireProtection.of(id, {})),
  },
});
