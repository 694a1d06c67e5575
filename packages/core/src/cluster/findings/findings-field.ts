/** The firing alerts of a thing, for the answers of every domain. */
import { overflowSubject, ruleOf } from "../../kernel/alert-id.ts";
import type { ListedFindings } from "../../kernel/finding-shapes.ts";
import type { World } from "../../kernel/world.ts";
import { alerts } from "../../monitoring/alert/state.ts";

/** The field `findings` of a list's item: what fires about these things, the critical ones first. A silence hides none. */
export function findingsField(
  world: World,
  things: readonly (readonly [noun: string, id: string])[],
): { readonly findings?: ListedFindings } {
  const firing = things.flatMap(([noun, id]) => [
    ...world.by(alerts, "thing", `${noun}/${id}`),
    ...world.by(alerts, "thing", `${noun}/${overflowSubject}`).filter(({ row }) => row.subjects.includes(id)),
  ]);
  const findings = firing.map(({ id, row }) => ({
    rule: ruleOf(id),
    severity: row.severity,
    // An overflow's own summary names other subjects, which may be another tenant's.
    summary: row.subjects.length === 0 ? row.summary : `${ruleOf(id)} fires`,
  }));
  findings.sort((a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"));
  return findings.length === 0 ? {} : { findings };
}

/** The nouns whose ids are names of nodes. */
export const nodeNouns: ReadonlySet<string> = new Set(["agent", "instance", "node", "fence", "host-key", "machine"]);

/** The field `findings` of a node or its entrance. */
export function nodeFindingsField(world: World, node: string): { readonly findings?: ListedFindings } {
  if (world.countBy(alerts, "state", "firing") === 0) return {};
  return findingsField(
    world,
    Array.from(nodeNouns, (noun) => [noun, node] as const),
  );
}
