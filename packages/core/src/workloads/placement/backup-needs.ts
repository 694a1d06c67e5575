/**
 * The programs with which a node backs up a workload's volumes. Unlike other needs, they bar a node only in favour of one that has them. So
 * a cluster without restic runs the workload, with a warning, and an instance always keeps the node of its data.
 */
import { isBidAnswer } from "../bid/answer.ts";
import { uncheckedLack, type BidAnswer } from "../bid/protocol.ts";
import type { World } from "../../kernel/world.ts";
import { backupPolicyOf, type BackedUp } from "../spec/default-backup.ts";

/** `members` are the workloads that share its volumes, and so its node. */
export function listBackupNeeds(
  world: World,
  spec: BackedUp | undefined,
  members: readonly { readonly spec: BackedUp }[] = [],
): readonly string[] {
  const locations = [spec, ...members.map((member) => member.spec)].flatMap(
    (each) => backupPolicyOf(world, each)?.repository?.location ?? [],
  );
  if (locations.length === 0) return [];
  return locations.some((location) => location.startsWith("sftp:")) ? ["program:restic", "program:ssh"] : ["program:restic"];
}

/** The node's words for the first of these needs that it is known to lack. */
export const findBackupLack = ({ lacks }: Pick<BidAnswer, "lacks">, needs: readonly string[]): string | undefined =>
  needs.map((need) => lacks[need]).find((lack) => lack !== undefined && lack !== uncheckedLack);

/** False for a node that has not answered. */
export const cannotBackUp = (answer: unknown, needs: readonly string[]): boolean =>
  isBidAnswer(answer) && findBackupLack(answer, needs) !== undefined;
