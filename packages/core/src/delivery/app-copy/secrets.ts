/**
 * A copy has secrets of its own, so that it keeps the passwords of its data whatever happens to the original's. A sealed value opens only
 * under its path, so the leader's daemon seals each one again. A restore then brings the values of its backup, as it always does.
 */
import type { World } from "../../kernel/world.ts";
import type { Sealed } from "../../workloads/secret/events.ts";
import { isSetting, listHolders } from "../../workloads/secret/holders.ts";
import { purposeOf } from "../../workloads/secret/names.ts";
import { findValueBefore, sealedAt, secrets } from "../../workloads/secret/state.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import { appCopies, type AppCopy } from "./state.ts";

/** A secret that a copy still lacks. The paths are full ones. */
export interface PendingSecret {
  readonly copy: string;
  readonly path: string;
  readonly originalPath: string;
  /** Undefined if the original's secret has been removed meanwhile. */
  readonly sealed: Sealed | undefined;
}

/** It has the copy's name as one part, so the end of the copy's lifetime removes it. */
export const copiedPathOf = (copy: string, path: string): string => `${copy}/copied/${path}`;

/** Members give their own secrets to no workload, and a copy under another path must not change that. */
export const isCopied = (world: World, fullPath: string): boolean =>
  sealedAt(world, fullPath) !== undefined && purposeOf(fullPath) === undefined;

export const listPendingSecrets = (world: World): readonly PendingSecret[] =>
  [...world.all(appCopies)].flatMap((copy) => listPendingSecretsOf(world, copy));

export function listPendingSecretsOf(world: World, { id, row }: AppCopy): readonly PendingSecret[] {
  if (row.phase !== "preparing") return [];
  return row.secrets.flatMap((written) => {
    const path = inTenant(copiedPathOf(id, written), row.tenant);
    if (sealedAt(world, path) !== undefined) return [];
    const originalPath = inTenant(written, row.tenant);
    const sealed = findValueOfData(world, originalPath, row.source.at) ?? sealedAt(world, originalPath);
    return { copy: id, path, originalPath, sealed };
  });
}

/** The value that the original's data of this time needs. Undefined if the secret's row no longer has it. */
export function findValueOfData(world: World, path: string, at: number): Sealed | undefined {
  const row = world.get(secrets, path)?.row;
  if (row === undefined) return undefined;
  const followsData = !isSetting(path, row) && listHolders(world, path).length > 0;
  return followsData ? findValueBefore(row, at) : sealedAt(world, path);
}
