/**
 * Answers the text of one file with its plan, by the steps of `aether apply`, for clients that have no reader of their own. Nothing is applied.
 *
 * The file's neighbours are with the client, and the member never reads its own files or variables for it. The first answer that fits is given:
 * 1. A refusal, if the member cannot confirm that its rows are current. A request with `check` skips this, and reads the rows as they are.
 * 2. `needs`, if the text names paths that the client has not described in `beside`. The client repeats the request with them.
 * 3. The faults of the text, without a plan. A request with `check` ends here, also without faults.
 * 4. The plan. If the cluster's rules refuse some objects, the answer has both these faults and the plan.
 */
import type { DeclaredApplication } from "@aether/core/internal/delivery/blueprint/write";
import type { Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { tenantOf } from "@aether/core/internal/kernel/tenancy";
import type { World } from "@aether/core/internal/kernel/world";
import type { PlacedFault } from "@aether/core/internal/metal/fleet-file/read";
import type { Change, PlanAnswer } from "@aether/core/internal/sources/apply/shapes";
import { placeAt, type FileObject } from "@aether/core/internal/sources/file/read";
import type { FileChange, FileFault, FilePlan, FileRequest } from "@aether/core/internal/sources/file/routes";
import { changedKeys } from "@aether/core/internal/sources/file/write";
import { findSourceOf } from "@aether/core/internal/sources/git-source/state";
import { idOf } from "@aether/core/internal/sources/object/object";
import { findOwnership } from "@aether/core/internal/sources/ownership/decide";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { inTenant, secretPathsOf } from "@aether/core/internal/workloads/spec/secrets";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { readTurns } from "@aether/store/internal/turns";
import { readPoint } from "../cluster/gateway/operations.ts";
import { makePlan, type PlanParts } from "./plan-handlers.ts";
import { TextReader, type TextReading, type TextReaderParts } from "./text-reader.ts";

export type FilePlanParts = PlanParts & TextReaderParts;

export async function planFile(parts: FilePlanParts, request: FileRequest, caller: Identity): Promise<FilePlan | Rejection> {
  const isCheck = request.check === true;
  const indexOrRefusal = await readPoint(parts, isCheck ? "stale" : "linearizable");
  if (typeof indexOrRefusal !== "number") return indexOrRefusal;
  // The member reads one file in each turn of the event loop, so that heartbeats pass between the files of many requests.
  await readTurns.next();
  const reading = await new TextReader(parts, request, caller).read();

  const { needs, notes, objects } = reading;
  // The reader has taken each needed path for missing, so its faults may be false.
  if (needs.length > 0) return { needs, faults: [], notes, plan: null };
  if (reading.faults.length > 0 || isCheck) return { needs, faults: reading.faults.map(withoutFileName), notes, plan: null };

  // The plan counts these artifacts as present. The client uploads them only after a person has accepted the plan.
  const uploads = Object.values(request.beside ?? {}).flatMap(({ artifact }) => artifact?.digest ?? []);
  const plan = await makePlan(parts, { objects, uploads, replace: request.replace === true }, caller);
  if ("rejected" in plan) return plan;
  return describePlan(parts.store.world, plan, reading, caller);
}

function describePlan(world: World, plan: PlanAnswer, reading: TextReading, caller: Identity): FilePlan {
  const faults = plan.faults.map((fault) => locateFault(fault, reading.fileObjects));
  // A refused plan may name another tenant, whose secrets are not the caller's to know of.
  const secretNotes =
    faults.length > 0 ? [] : noteMissingSecrets(world, reading.specs, listGeneratedSecrets(plan.changes), caller);
  return {
    needs: reading.needs,
    faults,
    notes: [...reading.notes, ...plan.notes, ...secretNotes],
    plan: {
      objects: reading.objects,
      revision: plan.revision,
      changes: describeChanges(plan),
      warnings: plan.warnings,
      fit: plan.fit,
      sources: listOwningSources(world, plan.changes),
      ...(plan.stakes && { stakes: plan.stakes }),
    },
  };
}

/** Gives a fault of the plan its line in the text. A fault about no object of this file stands at the file's start. */
function locateFault(
  { object, path, message, hint }: PlanAnswer["faults"][number],
  fileObjects: readonly FileObject[],
): FileFault {
  const fileObject = fileObjects.find((candidate) => idOf(candidate) === object);
  if (fileObject === undefined) return { line: 1, column: 1, message, hint };
  return withoutFileName(placeAt(fileObject, { path, message, hint }));
}

function withoutFileName({ line, column, message, hint }: PlacedFault): FileFault {
  return { line, column, message, hint };
}

export function describeChanges({ changes, names = {} }: Pick<PlanAnswer, "changes" | "names">): readonly FileChange[] {
  return changes.map((change) => {
    const { kind, name, action, deployments = [] } = change;
    const own = Object.entries(names).filter(([id]) => deployments.includes(id));
    return {
      kind,
      name,
      action,
      deployments,
      keys: changedKeys(change),
      ...(own.length > 0 && { names: Object.fromEntries(own) }),
    };
  });
}

/** The names of the git sources that own some of the changed objects. */
function listOwningSources(world: World, changes: readonly Change[]): readonly string[] {
  const names = changes.flatMap((change) => {
    const owner = findOwnership(world, change, change.after)?.owner ?? "";
    return findSourceOf(world, owner)?.id ?? [];
  });
  return [...new Set(names)];
}

export function listGeneratedSecrets(changes: readonly Change[]): readonly string[] {
  return changes.flatMap(({ kind, after }) => {
    if (kind !== "application" || after === null) return [];
    const { generatedSecrets = [], tenant } = after as DeclaredApplication;
    return generatedSecrets.map((path) => inTenant(path, tenant));
  });
}

/** A missing secret is a note and no fault, because a secret store or a node's file may have it. */
export function noteMissingSecrets(
  world: World,
  specs: readonly WorkloadSpec[],
  generated: readonly string[],
  caller: Identity,
): readonly string[] {
  const paths = new Set(specs.flatMap(({ template, tenant }) => [...secretPathsOf(template, tenant)]));
  // The first of `changes` is the newest. A removed secret may still have a row.
  const isSet = (path: string): boolean => world.get(secrets, path)?.row.changes[0]?.action === "set";
  // A tenant's people know their secrets without the tenant's prefix.
  const tenantPrefix = inTenant("", tenantOf(caller));
  const missingNames = [...paths]
    .filter((path) => !isSet(path) && !generated.includes(path))
    .map((path) => path.slice(tenantPrefix.length));
  return missingNames.map(
    (name) => `the cluster has no secret ${name}; unless a secret store or a node's file has it, set it first`,
  );
}
