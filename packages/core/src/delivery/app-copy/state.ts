/** A copy of an application with its data (docs/internals/delivery/scopes.md#copies-with-data). */
import { foreignEvent } from "../../kernel/event.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { services } from "../application/state.ts";
import type { AppCopyEvent, CopyIntent, Phase } from "./events.ts";

export interface AppCopyRow extends CopyIntent {
  readonly phase: Phase;
  readonly jobs?: readonly string[];
  readonly fault?: string;
}
export type AppCopy = Stored<AppCopyRow>;

export const appCopies: Table<AppCopyRow, "held"> = {
  name: "app-copy",
  // The hold goes by ids, so that a rename does not lift it.
  indexes: { held: (row) => (row.phase === "ready" ? [] : row.services) },
};

export function evolveAppCopy(row: AppCopyRow | undefined, event: AppCopyEvent): AppCopyRow | undefined {
  if (event.type === "ApplicationCopyRequested") {
    const { type: _type, v: _v, id: _id, ...intent } = event;
    return { ...intent, phase: "preparing" };
  }
  if (row === undefined) throw new Error(`${event.type} of the copy ${event.id}, which does not exist`);
  switch (event.type) {
    case "ApplicationCopyAdvanced": {
      const { type: _type, v: _v, id: _id, ...progress } = event;
      return { ...row, ...progress };
    }
    case "ApplicationCopyForgotten":
      return undefined;
    default:
      throw foreignEvent(appCopies.name, event);
  }
}

/**
 * Why no instance of this workload may be placed, or null. The scheduler asks, so no command can start a copy on missing or unmasked
 * data: neither `app start` nor the deployment of a file under the copy's name.
 */
export function explainCopyHold(world: World, workload: string, spec: WorkloadSpec): string | null {
  const copy = findUnreadyCopy(world, spec);
  if (copy === undefined) return null;
  const { phase, mask } = copy.row;
  if (phase === "failed") return `the copy ${copy.id} has failed, and never starts; to delete it: aether app expire ${copy.id}`;
  const isForMask = workload === mask?.job || mask?.services.includes(spec.service ?? "") === true;
  const isMasking = phase === "starting-for-mask" || phase === "masking";
  if (isMasking) return isForMask ? null : `it starts when the data of the copy ${copy.id} is masked`;
  return `it starts when the copy ${copy.id} has its data`;
}

function findUnreadyCopy(world: World, { service, application }: WorkloadSpec): AppCopy | undefined {
  if (world.count(appCopies) === 0) return undefined;
  const name = service === undefined ? application : world.get(services, service)?.row.application;
  if (name === undefined) return undefined;
  const [byService] = world.by(services, "application", name).flatMap(({ id }) => world.by(appCopies, "held", id));
  const copy = byService ?? world.get(appCopies, name);
  return copy?.row.phase === "ready" ? undefined : copy;
}
