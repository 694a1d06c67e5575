/** The noun `trust-rule`. */
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { pipelineRules } from "./decide.ts";
import { trustRuleEvents, TrustRuleSet, TrustRuleSuspended } from "./events.ts";
import { trustRuleRoutes } from "./routes.ts";
import { trustRules, TrustRuleRow } from "./state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { restoredSuspension } from "../login/protocol.ts";

/** Only a new cluster takes rules from a backup. They come suspended, because somebody may have ended that access since. */
const backup: BackupCodec<TrustRuleRow> = {
  folder: "trust-rules",
  v: 1,
  upcast: {},
  wanted: (row) => row,
  row: (wanted) => wanted as TrustRuleRow,
  restore(id, _now, wanted, world) {
    if (wanted === undefined) return [];
    if (world !== undefined && theCluster(world)?.row.state === "ready")
      return "a restore changes nobody's access: aether operator trust list";
    return decoded(TrustRuleRow, wanted, ({ rule, author, suspension }) => [
      TrustRuleSet.of(id, { rule, author }),
      TrustRuleSuspended.of(id, { reason: chooseSuspension(suspension) }),
    ]);
  },
};

export const trustRule = defineNoun({
  ...trustRules,
  events: trustRuleEvents,
  commands: pipelineRules,
  evolve(row, event) {
    if (event.type === "TrustRuleSet") return { rule: event.rule, author: event.author };
    return event.type === "TrustRuleSuspended" && row !== undefined ? { ...row, suspension: event.reason } : undefined;
  },
  backup,
  routes: [trustRuleRoutes],
});

/** A rebuild resumes the rules that have `restoredSuspension`, so only a rule that admitted jobs may get that. */
function chooseSuspension(stored: string | undefined): string {
  return stored === restoredSuspension ? "it was not resumed after an earlier restore" : (stored ?? restoredSuspension);
}
