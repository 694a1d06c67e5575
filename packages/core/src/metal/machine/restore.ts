/** A machine in a backup. A restore only adds machines that the cluster does not know, and never a plan, a consent or a request. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { BackupCodec } from "../../kernel/noun.ts";
import { Kept, MachineRestored } from "./events.ts";
import type { MachineRow } from "./state.ts";

function toKeptState({
  identity,
  phase,
  serves,
  assignment,
  agentKey,
  system,
  systemDisk,
  keptAddress,
  claim,
}: MachineRow): Kept {
  const serving =
    serves && assignment !== null && agentKey !== null
      ? { assignment, agentKey, system, systemDisk, ...(claim && { claim }) }
      : null;
  return { identity, retired: phase === "retired", ...(keptAddress !== null && { keptAddress }), serving };
}

export const machineBackup: BackupCodec<MachineRow> = {
  folder: "machines",
  v: 1,
  upcast: {},
  wanted: toKeptState,
  observed: ({ identity: _identity, ...observed }) => observed,
  row: (wanted, observed) => ({ ...(observed as MachineRow), identity: (wanted as Kept).identity }),
  restore: (id, now, wanted) => {
    if (wanted === undefined) return "machines are not removed by a restore: aether machine retire MACHINE does it";
    return decoded(Kept, wanted, (kept) => {
      if (now === undefined) return [MachineRestored.of(id, kept)];
      return isSameJson(toKeptState(now), kept) ? [] : "the machine has changed since, and a restore cannot undo that";
    });
  },
};
