/** The secrets that a blueprint wants filled with random text. The leader's daemon makes and seals the values, since rules have no keys. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { storeFor } from "../../workloads/secret-store/state.ts";
import { decideSetSecret, secretRoomRefusal } from "../../workloads/secret/decide.ts";
import { listHoldingVolumes } from "../../workloads/secret/holders.ts";
import { purposeOf } from "../../workloads/secret/names.ts";
import { sealedAt } from "../../workloads/secret/state.ts";
import { passwordPathOf } from "../../workloads/spec/backup.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { DeployApplication } from "../application/commands.ts";
import { services } from "../application/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { GenerateSecret } from "./commands.ts";
import type { Copy } from "./parts.ts";

/** The full paths. A service that is being removed wants none, or the secrets of an expired preview would come back. */
export function listMissingSecrets(world: World): readonly string[] {
  const rows = world.by(services, "generating", "").flatMap(({ row }) => (row.removing ? [] : row));
  const paths = rows.flatMap(({ generatedSecrets = [], tenant }) => generatedSecrets.map((path) => inTenant(path, tenant)));
  return [...new Set(paths)].filter((path) => isMissing(world, path));
}

/** A secret of the cluster would hide the value that an outside store has. */
const isMissing = (world: World, path: string): boolean => (sealedAt(world, path) ?? storeFor(world, path)) === undefined;

export const generateSecretRule = GenerateSecret.decidedBy((world, { id, sealed }) =>
  listMissingSecrets(world).includes(id) ? decideSetSecret(world, id, sealed) : { events: [] },
);

export function generatedSecretsRefusal(
  world: World,
  { generatedSecrets = [], tenant }: typeof DeployApplication.Type,
  { parts }: Copy,
): Rejection | null {
  const used = new Set(parts.flatMap(({ spec }) => secretPathsOf(spec.template, null)));
  for (const path of generatedSecrets) {
    const refuse = (cause: string, hint: string) => reject("invalid", `the secret ${path} cannot be generated: ${cause}`, hint);
    const byHand = `take it out of generated_secrets, and set it: aether secret set ${path} -`;
    if (purposeOf(inTenant(path, tenant)) !== undefined)
      return refuse("its folder is for the members' own use", "choose another path");
    // Only the cluster would have the value, so nobody could open these backups once the cluster is lost.
    if (parts.some(({ spec }) => passwordPathOf(spec.backup?.repository, null) === path))
      return refuse("you need the password of a repository outside the cluster too", byHand);
    if (!used.has(path))
      return refuse("no service or job names it", `write \${secrets:${path}} where it is needed, or take it out`);
  }
  const missing = generatedSecrets.filter((path) => isMissing(world, inTenant(path, tenant)));
  return missing.length === 0 ? null : secretRoomRefusal(world, tenant, missing.length);
}

/** For the secrets that would be generated although their data exists already. */
export function warnOfNewValues(
  world: World,
  { id: application, generatedSecrets = [], tenant }: typeof DeployApplication.Type,
): readonly string[] {
  return generatedSecrets.flatMap((name) => {
    const path = inTenant(name, tenant);
    const [volume] = isMissing(world, path) ? listHoldingVolumes(world, path) : [];
    if (volume === undefined) return [];
    const remedy = `to get both from a backup: aether app restore ${application}`;
    return `the secret ${name} gets a new value, and the data in ${nameOfVolume(world, volume)} may need the former one; ${remedy}`;
  });
}
