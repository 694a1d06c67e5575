/** The catalogue in a backup. Its blobs are there as artifacts, which a restore never deletes; so it removes no bundle either. */
import { reject } from "../../kernel/command.ts";
import { declaredBackup } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { digestPattern, isBlobTag } from "../../workloads/artifact/names.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import { RoleBundle, RoleBundlePushed } from "./events.ts";
import { bundleText } from "../../maintenance/rollout/bundle-text.ts";
import { sequenceRefusal } from "./plan-push.ts";
import { roleBundles } from "./state.ts";

const declared = declaredBackup(
  "role-bundles",
  RoleBundle,
  (id, bundle) => RoleBundlePushed.of(id, { bundle }),
  () => "a restore removes no role bundles",
);

export const catalogueBackup: BackupCodec<RoleBundle> = {
  ...declared,
  restore: (id, now, wanted) => (digestPattern.test(id) ? declared.restore(id, now, wanted) : "its id is no digest"),
  check(_before, after, changed) {
    const isKept = (digest: string) => after.get(artifacts, digest)?.row.tags.some(isBlobTag) === true;
    for (const { id, row } of [...changed].flatMap((one) => after.get(roleBundles, one) ?? [])) {
      if (![id, ...row.blobs].every(isKept))
        return reject("conflict", `after this restore, ${bundleText(row)} would lack blobs`, "restore the artifacts too");
      const refusal = sequenceRefusal(after, id, row);
      if (refusal !== null)
        return reject("conflict", `${bundleText(row)} cannot be restored: ${refusal.message}`, "remove that one first");
    }
    return null;
  },
};
