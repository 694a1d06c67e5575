/** Secrets as people see them. */
import type { Identity } from "../../kernel/event.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { nameOfWorkload } from "../names/resolve.ts";
import { withoutRelease } from "../names/words.ts";
import { inTenant } from "../spec/secrets.ts";
import { workloads } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { listHoldingVolumes } from "./holders.ts";
import { chooseReaction } from "./restart-on-change.ts";
import { repositoryPasswordRefusal } from "./repository-password.ts";
import { usersOf } from "./grants.ts";
import type { SecretListed, SecretShown } from "./routes.ts";
import { secrets, type SecretRow } from "./state.ts";

export interface Reader {
  readonly world: World;
  readonly caller: Identity;
  readonly grants: readonly SecretGrant[];
  /** Of the keys that the answering member has. */
  readonly keyIds: readonly string[];
}

export function listSecrets(reader: Reader, asked: string | undefined): readonly SecretListed[] {
  const tenant = tenantOf(reader.caller) ?? asked;
  const rows = tenant === undefined ? [...reader.world.all(secrets)] : reader.world.by(secrets, "owner", tenant);
  const kept = rows.filter(({ row }) => row.sealed !== null).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  return kept.map((secret) => listed(reader, secret));
}

export function showSecret(reader: Reader, secret: Stored<SecretRow>): SecretShown {
  const { world, caller } = reader;
  const users = world
    .by(workloads, "secret", secret.id)
    .filter(({ row }) => sees(caller, row.spec.tenant) && !isRemoved(row.wanted));
  const onChange = Object.fromEntries(users.map((workload) => [workload.id, chooseReaction(world, workload, secret.id)]));
  const heldBy = listHoldingVolumes(world, secret.id).filter((id) => sees(caller, world.get(volumes, id)?.row.tenant));
  const { changes: history, reads } = secret.row;
  return { ...listed(reader, secret), onChange, ...(heldBy.length > 0 && { heldBy }), history, ...(reads && { reads }) };
}

function listed(
  { world, caller, grants, keyIds }: Reader,
  { id, row: { sealed, changes, project } }: Stored<SecretRow>,
): SecretListed {
  const [{ revision, by, at }] = changes;
  const isVisible = (user: string): boolean =>
    sees(caller, world.get(workloads, user.replace(/^workload /, ""))?.row.spec.tenant);
  const usedBy = usersOf(grants, world, id).filter(isVisible);
  // Backups outlast the file that has named their password.
  if (usedBy.length === 0 && repositoryPasswordRefusal(world, id, null) !== null) usedBy.push("the backups in a repository");
  const userNames = usedBy.flatMap((user) => {
    const named = user.replace(/(?<=workload |routes of )\S+$/, (part) => withoutRelease(nameOfWorkload(world, part)));
    return named === user ? [] : [[user, named] as const];
  });
  return {
    name: id.slice(inTenant("", tenantOf(caller)).length),
    state: deriveState(sealed, keyIds),
    revision,
    changedBy: by,
    changedAt: at,
    usedBy,
    ...(project && { project: project.application }),
    ...(userNames.length > 0 && { userNames: Object.fromEntries(userNames) }),
  };
}

function deriveState(sealed: SecretRow["sealed"], keyIds: Reader["keyIds"]): SecretListed["state"] {
  if (sealed === null) return "removed";
  return keyIds.includes(sealed.keyId) ? "ready" : "unreadable";
}
