/** With signers, unsigned code runs on members only if an admin has requested or approved the operation (docs/internals/identity.md). */
import { members } from "../../cluster/member/state.ts";
import { isAdminOnRecord } from "../../identity/admin/openings.ts";
import { signerPolicyOf } from "../../identity/signature/state.ts";
import type { World } from "../../kernel/world.ts";
import type { Operation } from "./operation.ts";

/**
 * What an admin has yet to approve, or null. It is asked of the operation and not of the deployment's author, because labels and pins
 * decide later which nodes get the code. An approval quotes the digest of both.
 */
export function awaitedFromAdmin(world: World, operation: Operation): string | null {
  const { kind, row } = operation;
  const code = signerPolicyOf(world) === null ? null : (kind.unsignedCode?.(row.spec) ?? null);
  if (code === null || ![...world.all(members)].some(({ id }) => operation.target(id) !== undefined)) return null;
  return [row.requested, row.approved, ...(row.approvals ?? [])].some((word) => word !== null && isAdminOnRecord(world, word.by))
    ? null
    : code;
}
