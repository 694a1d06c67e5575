/** Which memberships the checks have to reckon with. */
import { asError } from "@aether/core/internal/kernel/text/error-text";
import { applyConfigChange, decodeConfigChange } from "@aether/raft/internal/core/config-change";
import { Kind, type Membership } from "@aether/raft/internal/types";
import type { SimNode } from "./node.ts";

/** The one in force at the node, and those that config entries in its log may bring. None while its disk is closed. */
export function* membershipsAt(node: SimNode): Iterable<Membership> {
  if (node.opened === null) return;
  const { membership, applied } = node.running?.driver.status() ?? node.opened.store;
  const { view } = node.opened.storage;
  let current = membership;
  yield current;
  try {
    for (let i = Math.max(applied + 1, view.first()); i <= view.last().index; i++) {
      const [entry] = view.read(i, i + 1, 1);
      if (typeof entry === "string" || entry?.kind !== Kind.config) continue;
      const next = applyConfigChange(current, decodeConfigChange(entry.data));
      if ("reason" in next) continue;
      yield (current = next);
    }
  } catch (error) {
    // The member cannot get past a block that was made to rot either, and the log's own report stops it.
    if (asError(error).name !== "LogDamaged" || node.rotten !== node.member) throw error;
  }
}
