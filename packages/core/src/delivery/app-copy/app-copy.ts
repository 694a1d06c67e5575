import * as Schema from "effect/Schema";
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { advanceRules, copyController } from "./advance.ts";
import { copyRule } from "./decide.ts";
import { appCopyEvents, ApplicationCopyAdvanced, ApplicationCopyRequested, CopyIntent } from "./events.ts";
import { appCopyRoutes } from "./routes.ts";
import { appCopies, evolveAppCopy, type AppCopyRow } from "./state.ts";

const Wanted = Schema.Struct({ ...CopyIntent.fields, isReady: Schema.Boolean });

/**
 * A cluster that is rebuilt must go on holding a copy that was never masked. A row that exists stays as it is, because the backup may be of
 * an earlier copy of its name.
 */
const appCopyBackup: BackupCodec<AppCopyRow> = {
  folder: "application-copies",
  v: 1,
  upcast: {},
  wanted: ({ phase, jobs: _jobs, fault: _fault, ...intent }) => ({ ...intent, isReady: phase === "ready" }),
  observed: ({ phase, jobs, fault }) => ({ phase, ...(jobs && { jobs }), ...(fault !== undefined && { fault }) }),
  row: (wanted, observed) => {
    const { isReady, ...intent } = wanted as typeof Wanted.Type;
    return { ...intent, phase: isReady ? "ready" : "failed", ...(observed as Partial<AppCopyRow>) };
  },
  restore: (id, now, wanted) => {
    if (now !== undefined || wanted === undefined) return [];
    return decoded(Wanted, wanted, ({ isReady, ...intent }) => [
      ApplicationCopyRequested.of(id, intent),
      ApplicationCopyAdvanced.of(id, isReady ? { phase: "ready" } : { phase: "failed", fault: "the cluster was restored" }),
    ]);
  },
};

export const appCopy = defineNoun({
  ...appCopies,
  events: appCopyEvents,
  commands: [copyRule, ...advanceRules],
  controller: copyController,
  evolve: evolveAppCopy,
  routes: [appCopyRoutes],
  backup: appCopyBackup,
});
