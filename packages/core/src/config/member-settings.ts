/** What a member's daemon takes from the cluster's configuration: the keys of its own file that `aether cluster apply` changes. */
import * as Result from "effect/Result";
import * as Schema from "effect/Schema";
import { parseDuration, type BackupSettings } from "./backup-settings.ts";
import { ClusterFile } from "./cluster-schema.ts";
import type { RaftTiming } from "./raft-timing.ts";

export interface MemberSettings {
  readonly raft: RaftTiming;
  readonly history: { readonly keep: number };
  /** The remote's token is not in the log. */
  readonly backup: BackupSettings;
}

const { raft, history, backup } = ClusterFile.fields;
const decode = Schema.decodeUnknownResult(Schema.Struct({ raft, history, backup }), { onExcessProperty: "ignore" });

/** Reads a stored configuration, as `redactConfiguration` wrote it. Null when it does not decode. */
export function parseMemberSettings(configuration: unknown): MemberSettings | null {
  const found = decode(configuration);
  if (Result.isFailure(found)) return null;
  return {
    raft: timingOf(found.success.raft),
    history: { keep: found.success.history.keep },
    backup: toBackupSettings(found.success.backup),
  };
}

export const timingOf = (file: ClusterFile["raft"]): RaftTiming => ({
  tickMs: file.tick_ms,
  electionTicks: file.election_ticks,
  heartbeatTicks: file.heartbeat_ticks,
});

export const toBackupSettings = (file: ClusterFile["backup"]): BackupSettings => ({
  enabled: file.enabled,
  intervalMs: parseDuration(file.interval),
  debounceMs: parseDuration(file.debounce),
  path: file.path ?? null,
  remote: file.remote ?? null,
  remoteUser: file.remote_user,
  remoteCa: file.remote_ca ?? null,
  keep: file.keep,
});
