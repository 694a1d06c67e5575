/** What a site tells its hub of itself. */
import { agents } from "../../cluster/agent/state.ts";
import { compareVersions } from "../../cluster/upgrade/versions.ts";
import type { World } from "../../kernel/world.ts";
import type { Catalog } from "../../maintenance/operation/operation.ts";
import type { OperationSummary } from "../../maintenance/operation/routes.ts";
import { listOperations } from "../../maintenance/operation/show.ts";
import { evaluateHealth } from "../../monitoring/health/verdict.ts";
import { summaryLimits, type Summary } from "../fleet/statement.ts";
import { findAdoptedDeviations, nodesByVersion } from "../profile/deviations.ts";
import { profileId, siteProfiles } from "../profile/state.ts";
import { sitePhase } from "../status/status.ts";

const cut = (text: string): string => text.slice(0, summaryLimits.textChars).toWellFormed();
const awaitsPerson = ({ state }: OperationSummary): boolean => state === "needs-operator" || state === "unapproved";

/** `version` is that of the member which asks: it may have no agent. */
export function summariseSite(world: World, catalog: Catalog, version: string, now: number): Summary {
  const { status, reasons } = evaluateHealth(world, 0);
  const adoption = world.get(siteProfiles, profileId)?.row;
  const versions = [...new Set([version, ...nodesByVersion(world).keys()])].toSorted(compareVersions);
  const open = listOperations(world, catalog).filter(({ endedAt, state }) => endedAt === null || state === "needs-operator");
  return {
    health: status,
    phase: sitePhase(world),
    reasons: reasons.slice(0, summaryLimits.reasons).map(({ severity, summary }) => ({ severity, text: cut(summary) })),
    nodes: { total: world.countBy(agents, "standing", "active"), reachable: world.countBy(agents, "contact", "reachable") },
    versions: versions.slice(0, summaryLimits.versions),
    operations: open
      .toReversed()
      .toSorted((a, b) => Number(awaitsPerson(b)) - Number(awaitsPerson(a)))
      .slice(0, summaryLimits.operations)
      .map(({ id, kind, title, state, counts, total }) => ({ id, kind, title: cut(title), state, done: counts.done, total })),
    profile:
      adoption === undefined
        ? null
        : {
            name: adoption.profile.name,
            version: adoption.profile.version,
            deviations: findAdoptedDeviations(world, adoption, now).length,
          },
  };
}
