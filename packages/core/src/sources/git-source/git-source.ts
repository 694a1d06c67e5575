import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { dueIds, type Controller } from "../../kernel/controller.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun, type BackupCodec, type Noun } from "../../kernel/noun.ts";
import type { Registry } from "../../kernel/registry.ts";
import { applyCommitRule } from "./apply-commit.ts";
import { EndGitSuspension } from "./commands.ts";
import { gitSourceConditions } from "./conditions.ts";
import { gitSourceRules } from "./decide.ts";
import { CommitId, gitSourceEvents, GitSourceRemoved, GitSourceRestored } from "./events.ts";
import { withPresentPruning } from "../../old-data/source-pruning.ts";
import { gitSourceRoutes } from "./routes.ts";
import { SourceSpec } from "./spec.ts";
import { evolveGitSource, freshSource, gitSources, type GitSourceRow } from "./state.ts";

const Wanted = Schema.Struct({ spec: SourceSpec, commit: Schema.NullOr(CommitId) });

/**
 * The commit is wanted too, so a restore to the time of another commit stops the source. Otherwise it would undo the restore, and a copy
 * of the cluster would report to the forge.
 */
const backup: BackupCodec<GitSourceRow> = {
  folder: "git-sources",
  v: 1,
  upcast: {},
  wanted: ({ spec, base }) => ({ spec, commit: base }),
  observed: ({ spec: _spec, base: _base, ...observed }) => observed,
  row: (wanted, observed) => {
    const { spec, commit } = wanted as typeof Wanted.Type;
    return { ...freshSource, ...(observed as object | undefined), spec, base: commit };
  },
  restore(id, now, wanted, world) {
    if (wanted === undefined) return [GitSourceRemoved.of(id, {})];
    return decoded(Wanted, wanted, ({ spec: backedUp, commit }) => {
      const spec = now && world ? withPresentPruning(world, now, backedUp) : backedUp;
      return now?.base === commit && isSameJson(now.spec, spec) ? [] : [GitSourceRestored.of(id, { spec, commit })];
    });
  },
};

const controller: Controller = {
  name: "git-suspensions",
  reconcile: (_world, wakeup) => dueIds(wakeup, gitSources.name).map((id) => EndGitSuspension.of(id, {})),
};

/** `registry` has the commands that a commit's plan tries. It is a function, because this noun is one of its nouns. */
export const gitSourceNoun = (registry: () => Registry): Noun =>
  defineNoun({
    ...gitSources,
    events: gitSourceEvents,
    commands: [...gitSourceRules, applyCommitRule(registry)],
    evolve: evolveGitSource,
    routes: [gitSourceRoutes],
    conditions: gitSourceConditions,
    controller,
    backup,
  });
