/**
 * Turns a decoded file into the stored spec, in three steps:
 *
 * 1. dependent-defaults.ts fills in the defaults that depend on other keys, such as `type`, `singleton` and the grace of `[stop]`.
 * 2. The key table (../spec/keys) stores each key in its field. It fills in the constant defaults, and leaves out each value that is
 *    declared as `omitted`, such as `stay = false`, an empty `uses` or `firmware = "bios"`. A file that only spells out such a default so
 *    needs no higher feature level.
 * 3. This file adds the fields that no single key gives. They come last, because two of them read the stored template.
 *
 * Nothing is refused here. A file with errors is converted too, so that the rules can still check its other keys.
 */
import { unpacksByDefault } from "../spec/archives.ts";
import { storeBackupKeys } from "../spec/backup-keys.ts";
import { normaliseSchedule } from "../spec/cron.ts";
import { firmwareVolumes } from "../spec/firmware.ts";
import { findImageTag } from "../spec/image-tag.ts";
import { storeKeys } from "../spec/keys/convert.ts";
import { conversionOrder, inOrder, storedOrder } from "../spec/keys/released-order.ts";
import { rootKeys } from "../spec/keys/table.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import { hasMachineSettings, withDependentDefaults } from "./dependent-defaults.ts";
import type { WorkloadFile } from "./schema.ts";

type Artifact = NonNullable<Template["artifact"]>;
type Draft<T> = { -readonly [Field in keyof T]: T[Field] };

/** What the file's paths, names and tags stand for. A key without a pin is not stored, except an asset's `source`. */
export interface Pinned {
  readonly artifact?: Artifact;
  readonly image?: NonNullable<Template["image"]>;
  readonly kernel?: Artifact;
  readonly initrd?: Artifact;
  readonly cdrom?: Artifact;
  readonly [ofVolume: `volumes.${number}.image`]: Artifact;
  readonly [seedOfVolume: `volumes.${number}.seed`]: Artifact;
  readonly [ofAsset: `assets.${number}.source`]: Artifact;
}

const orderedKeys = inOrder(conversionOrder, rootKeys);

export function toSpec(file: WorkloadFile, pinned: Pinned): WorkloadSpec {
  const spec = storeKeys(orderedKeys, withDependentDefaults(file), withAssetStandIns(file, pinned)) as Draft<WorkloadSpec>;
  completeTemplate(spec.template, file);
  if (file.schedule !== undefined) spec.schedule = normaliseSchedule(file.schedule, file.time_zone);
  // 1 is also the default, so the spec must note that the file has written it: only then do host rollouts keep to it.
  if (spec.type === "daemon" && file.max_unavailable === 1) spec.limitsRollouts = true;
  if (file.backup !== undefined) spec.backup = storeBackupKeys(file.backup);
  const imageTag =
    file.image !== undefined && pinned.image !== undefined && "reference" in pinned.image ? findImageTag(file.image) : undefined;
  if (imageTag !== undefined) spec.imageTag = imageTag;
  return withAddedFieldsInPlace(spec);
}

function completeTemplate(template: Draft<Template>, file: WorkloadFile): void {
  // A pinned kernel that the file does not name makes no machine.
  if (template.vm !== undefined && !hasMachineSettings(file)) delete template.vm;
  if (file.references !== undefined) template.references = file.references;
  if (file.commandSecrets !== undefined) template.commandSecrets = file.commandSecrets;
  if (template.kind === "container" && file.stop?.signal === "SIGTERM")
    template.stop = { ...template.stop, overridesImage: true };
  // A machine with UEFI or a TPM gets a further volume for their state, if the driver of its root disk cannot hold files.
  template.volumes = [...template.volumes, ...firmwareVolumes(template)];
  // Without the key, a packed folder is unpacked, and so is an archive that the workload does not handle itself. Both need a command.
  if (file.unpack === undefined && unpacksByDefault(template)) template.unpack = true;
}

/** A dry run names the new fields of a spec and of its template in their order, so the fields of step 3 must not simply stand last. */
function withAddedFieldsInPlace(spec: Draft<WorkloadSpec>): WorkloadSpec {
  if (spec.template.references !== undefined) spec.template = inOrder(["kind", "command", "init", "references"], spec.template);
  const hasAddedField = spec.schedule !== undefined || spec.limitsRollouts !== undefined;
  return hasAddedField ? inOrder(storedOrder.spec, spec) : spec;
}

/** A stored asset must have a file. Until an asset or a seed is pinned, that file has the written name and an empty digest. */
function withAssetStandIns({ assets = [], volumes = [] }: WorkloadFile, pinned: Pinned): Readonly<Record<string, unknown>> {
  const pins: Record<string, unknown> = { ...pinned };
  for (const [index, { source = "" }] of assets.entries()) pins[`assets.${index}.source`] ??= { digest: "", name: source };
  for (const [index, { seed }] of volumes.entries())
    if (seed !== undefined) pins[`volumes.${index}.seed`] ??= { digest: "", name: seed };
  return pins;
}
