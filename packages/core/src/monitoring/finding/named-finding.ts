/** A condition's finding with its defaults, and the name of its subject. */
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { World } from "../../kernel/world.ts";
import { nameManyVolumes, nameOfVolume, typableName } from "../../workloads/names/resolve.ts";
import { nounsByKind } from "../../workloads/names/words.ts";

/** Asks a condition, and completes its finding. */
export function checkCondition(
  world: World,
  condition: Condition,
  { id, row }: { readonly id: string; readonly row: unknown },
  now: number,
): Finding | "unknown" | null {
  const found = condition.check(row, id, world, now);
  if (found === null || found === "unknown") return found;
  const trace = condition.trace?.(world, id, now);
  return {
    effect: condition.effect ?? "other",
    ...(trace && { origin: trace.origin }),
    ...found,
    ...(trace?.isPlanned === true && { severity: "warning" }),
  };
}

export function subjectName(world: World, noun: string, subject: string): string {
  if (nounsByKind.volume.includes(noun)) return nameOfVolume(world, subject);
  return nounsByKind.workload.includes(noun) ? typableName(world, subject, "workload") : subject;
}

/** {@link subjectName} for many things of a world that does not change. */
export function nameManySubjects(world: World): (noun: string, subject: string) => string {
  const nameOf = nameManyVolumes(world);
  return (noun, subject) => (nounsByKind.volume.includes(noun) ? nameOf(subject) : subjectName(world, noun, subject));
}
