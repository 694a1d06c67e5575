/** A service in a backup: its stable release and its size. A service that runs another release gets there by a deployment. */
import type { PlannedThing } from "../../cluster/backup-format/plan.ts";
import { featureLevelOf } from "../../cluster/cluster/state.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { isForward } from "../deployment/transitions.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { runsTheSame, type ServiceRelease } from "../release/release.ts";
import { stepsFault } from "../release/rollout.ts";
import { level6RouteKeys } from "../routing/features.ts";
import { level6Keys } from "../../workloads/spec/level6.ts";
import { level7Keys } from "../../workloads/spec/level7.ts";
import { specFaults } from "../../workloads/spec/rules.ts";
import { Desired, ServiceRemovalOrdered, ServiceRestored } from "./events.ts";
import { stableSizing } from "./resizing.ts";
import { services, type ServiceRow } from "./state.ts";

/** `removing` is wanted, too: a new cluster must not bring such a service back. */
type Wanted = Desired & { readonly removing?: true };

function toDesiredState(row: ServiceRow): Wanted {
  const { application, tenant, stage, stable, restored, removing } = row;
  return { application, tenant, stage, ...stableSizing(row), release: restored ?? stable, ...(removing && { removing }) };
}

/** A restored release is deployed under a new number. */
const unnumbered = (wanted: Wanted) => ({ ...wanted, release: wanted.release && { ...wanted.release, number: 0 } });

/** The deployment that would take the service away from its stable release, unless a restore ends it already. */
const underWay = (world: World, id: string): string | undefined =>
  world.get(services, id)?.row.restored === null
    ? deploymentsOf(world, id, "open").find(({ row }) => isForward(row.state))?.id
    : undefined;

export const serviceBackup: BackupCodec<ServiceRow> = {
  folder: "applications",
  v: 1,
  upcast: {},
  wanted: toDesiredState,
  observed: ({ stable, previous, restored, scaled, before, total, floor, settings }) => ({
    previous,
    scaled,
    ...(restored !== null && { stable }),
    ...(before && { before, total, floor, settings }),
  }),
  row(wanted, observed) {
    const { release, removing = false, ...declared } = wanted as Wanted;
    const seen = observed as Pick<ServiceRow, "previous" | "scaled"> & Partial<Pick<ServiceRow, "stable">>;
    return { ...declared, removing, stable: release, restored: "stable" in seen ? release : null, ...seen };
  },
  level(wanted) {
    const { release } = wanted as Wanted;
    if (release && level7Keys(release.spec).length > 0) return 7;
    return release && (level6RouteKeys(release).length > 0 || level6Keys(release.spec).length > 0) ? 6 : 0;
  },
  isChanging: (world, id) => underWay(world, id) !== undefined,
  restore(id, now, wanted, world) {
    const removal = ServiceRemovalOrdered.of(id, {});
    if (wanted === undefined) return now?.removing === false ? [removal] : [];
    const { removing, ...rest } = { ...(wanted as Wanted) };
    if (removing === true && now !== undefined) return now.removing ? [] : [removal];
    return decoded(Desired, rest, (desired) => {
      if (now !== undefined && now.tenant !== desired.tenant) return "its tenant cannot change";
      const open = world !== undefined && desired.release !== null ? underWay(world, id) : undefined;
      const interrupts = open !== undefined && world !== undefined && featureLevelOf(world) >= 6;
      if (now !== undefined && !interrupts && isSameJson(unnumbered(toDesiredState(now)), unnumbered(desired)))
        return open === undefined ? [] : `${open} goes on below feature level 6; to end it: aether deploy rollback ${open}`;
      const fault =
        stepsFault(desired.settings.rollout.steps) ?? (desired.release && specFaults(desired.release.spec)[0]?.message);
      return (
        fault ?? [
          ServiceRestored.of(id, { ...desired, ...(interrupts && { interrupts }) }),
          ...(removing === true ? [removal] : []),
        ]
      );
    });
  },
};

const releaseName = ({ version, number }: ServiceRelease): string => version || `release ${number}`;

/** What is still to happen to running services after a restore is applied: a rollback, a deployment, or both. */
export function restoreDeployments(world: World, things: readonly PlannedThing[]) {
  return things.flatMap(({ noun, id: service, wanted, events }) => {
    const row = noun === services.name ? world.get(services, service)?.row : undefined;
    if (row === undefined) return [];
    const { release = null, removing = wanted === undefined } = (wanted ?? {}) as Partial<Wanted>;
    const isOther = !removing && release !== null && (row.stable === null || !runsTheSame(release, row.stable));
    const endsOpen = removing || isOther || events.some((event) => "interrupts" in event);
    const rolledBack = (endsOpen ? underWay(world, service) : undefined) ?? null;
    return isOther || rolledBack !== null ? [{ service, rolledBack, returnsTo: isOther ? releaseName(release) : null }] : [];
  });
}
