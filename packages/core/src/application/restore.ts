/** A service in a backup: its stable release and its size. A service that runs another release gets there by a deployment. */
import { isSameJson } from "../kernel/canonical-json.ts";
import { decoded } from "../kernel/declared-backup.ts";
import type { BackupCodec } from "../kernel/noun.ts";
import { stepsFault } from "../release/rollout.ts";
import { specFaults } from "../workload-spec/rules.ts";
import { Desired, ServiceRemovalOrdered, ServiceRestored } from "./events.ts";
import { stableSizing } from "./resizing.ts";
import type { ServiceRow } from "./state.ts";

/** `removing` is wanted, too: a new cluster must not bring such a service back. */
type Wanted = Desired & { readonly removing?: true };

function wantedOf(row: ServiceRow): Wanted {
  const { application, tenant, stage, stable, restored, removing } = row;
  return { application, tenant, stage, ...stableSizing(row), release: restored ?? stable, ...(removing && { removing }) };
}

/** A restored release is deployed under a new number. */
const unnumbered = (wanted: Wanted) => ({ ...wanted, release: wanted.release && { ...wanted.release, number: 0 } });

export const serviceBackup: BackupCodec<ServiceRow> = {
  folder: "applications",
  v: 1,
  upcast: {},
  wanted: wantedOf,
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
  restore(id, now, wanted) {
    const removal = ServiceRemovalOrdered.of(id, {});
    if (wanted === undefined) return now?.removing === false ? [removal] : [];
    const { removing, ...rest } = { ...(wanted as Wanted) };
    if (removing === true && now !== undefined) return now.removing ? [] : [removal];
    return decoded(Desired, rest, (desired) => {
      if (now !== undefined && now.tenant !== desired.tenant) return "its tenant cannot change";
      if (now !== undefined && isSameJson(unnumbered(wantedOf(now)), unnumbered(desired))) return [];
      const fault =
        stepsFault(desired.settings.rollout.steps) ?? (desired.release && specFaults(desired.release.spec)[0]?.message);
      return fault ?? [ServiceRestored.of(id, desired), ...(removing === true ? [removal] : [])];
    });
  },
};
