/**
 * A secret goes back with the data of the volumes that hold it (docs/internals/workloads.md). A restore and the
 * promotion of a replica both bring earlier data.
 */
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { decideSetSecret } from "./decide.ts";
import { SecretCameWithData, type Sealed } from "./events.ts";
import { hasUnrelatedUser, isSetting, listHeldSecrets, listHoldingVolumes } from "./holders.ts";
import { findValueBefore, secrets } from "./state.ts";

/** Undefined if the secret cannot take the value. */
export function setToValueOfData(world: World, path: string, value: Sealed): readonly DomainEvent[] | undefined {
  const decision = decideSetSecret(world, path, value);
  if ("rejected" in decision) return undefined;
  const isMarked = decision.events.length > 0 && supports(world, "allSecretsWithData");
  return isMarked ? [...decision.events, SecretCameWithData.of(path, {})] : decision.events;
}

/** For the entry in which `volume` goes on with a copy of the time `asOf`. The volumes `together` go back to that time too. */
export function rewindSecrets(world: World, volume: string, together: readonly string[], asOf: number): readonly DomainEvent[] {
  return listHeldSecrets(world, volume).flatMap((path) => {
    const row = world.get(secrets, path)?.row;
    const value = row && findValueBefore(row, asOf);
    if (value === undefined || value.keyId !== row?.sealed?.keyId || isSetting(path, row)) return [];
    // Data that stays as it is needs the present value.
    if (hasUnrelatedUser(world, path) || listHoldingVolumes(world, path).some((id) => !together.includes(id))) return [];
    return setToValueOfData(world, path, value) ?? [];
  });
}

/**
 * When each secret that the volume holds was last set or removed. Data from before that time may have another value. The secrets go back
 * with the data, and the settings stay. A setting that has never changed is left out, because it can only be newer than the data.
 */
export function showSetTimes(world: World, volume: string) {
  const secretsSetAt: Record<string, number> = {};
  const settingsSetAt: Record<string, number> = {};
  for (const { id, row } of listHeldSecrets(world, volume).flatMap((path) => world.get(secrets, path) ?? [])) {
    if (!isSetting(id, row)) secretsSetAt[id] = row.changes[0].at;
    else if (row.changes.length > 1) settingsSetAt[id] = row.changes[0].at;
  }
  return { secretsSetAt, settingsSetAt };
}
