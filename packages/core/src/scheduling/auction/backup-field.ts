/** Keeps an instance with a backup policy from the nodes on which its backups would fail. */
import { isUnheard, Tallies } from "../../workloads/auction/reasons.ts";
import type { Constraints } from "../../workloads/spec/spec.ts";
import type { Batch } from "./batch.ts";
import type { Field } from "./bidders.ts";

interface Seeker {
  readonly constraints: Constraints;
  /** See `listBackupNeeds`. */
  readonly needs: readonly string[];
  /** The node on which the instance runs now. */
  readonly source: string | undefined;
  /** Whether a later auction may hear more nodes. */
  readonly isPatient: boolean;
}

/** The field stays whole if neither a bidder nor the source could make a backup. */
export function narrowToBackupNodes(batch: Batch, field: Field, { constraints, needs, source, isPatient }: Seeker): Field {
  if (needs.length === 0 || !needs.every((need) => batch.announced.has(need))) return field;
  const nodes = field.bidders.map(({ name }) => name);
  const mayBackUp = (node: string | undefined): boolean => node !== undefined && batch.bidders.mayBackUp(node, needs);
  const isDemanded = mayBackUp(source) || nodes.some(mayBackUp) || (isPatient && field.others.some(isUnheard));
  if (!isDemanded) return field;
  const narrowed = batch.buildField({ nodes, others: [] }, constraints, needs);
  const lacking = narrowed.others.map((tally) => (tally.reason === "program" ? { ...tally, reason: "backup" } : tally));
  return { ...field, bidders: narrowed.bidders, others: new Tallies([...field.others, ...lacking]).list() };
}
