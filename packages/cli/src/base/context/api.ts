/** The cluster's HTTP API as the commands use it. The shapes are core's; only their types come along. */
import type * as backups from "@aether/core/internal/cluster/backup-job/shapes";
import type * as instances from "@aether/core/internal/cluster/cloud-instance-condition/routes";
import type * as operators from "@aether/core/internal/identity/operator/routes";
import type * as member from "@aether/core/internal/api/member-routes";
import type * as cluster from "@aether/core/internal/cluster/cluster/routes";
import type * as roster from "@aether/core/internal/maintenance/nodes/routes";
import type * as settings from "@aether/core/internal/cluster/setting/routes";
import type * as log from "@aether/core/internal/api/log-routes";
import type * as shapes from "@aether/core/internal/kernel/route-shapes";
import type { Manifest } from "@aether/core/internal/cluster/backup-format/manifest";
import type { DomainEvent } from "@aether/core/internal/kernel/event";
import type { LinesCall } from "@aether/node/internal/cluster/client/feed-reader";

export interface CallOptions {
  readonly body?: unknown;
  /** If-Match. */
  readonly ifVersion?: number;
  /** Idempotency-Key: the same key gets the first answer again. */
  readonly idempotencyKey?: string;
  /** Default 10 s. */
  readonly timeoutMs?: number;
}

export interface LinesOptions extends Omit<LinesCall, "onLine"> {
  /** Each line once, ascending. False ends the reading; a promise holds back the next line. */
  readonly onLine: (line: EntryAnswer) => boolean | Promise<boolean>;
}

/**
 * One cluster, over one or several of its members. Every method throws a Failure: a refusal of the server with its reason's exit
 * code, "not ready" when no endpoint answers.
 */
export interface Api {
  call<A>(method: "GET" | "PUT" | "POST" | "DELETE", path: string, options?: CallOptions): Promise<A>;
  /** An answer that may be large, as it comes; rejects with an Error when it breaks off. */
  bytes(path: string, options?: Pick<CallOptions, "timeoutMs">): Promise<AsyncIterable<Uint8Array>>;
  /** Resolves when the server has ended the answer or onLine had enough. */
  lines(options: LinesOptions): Promise<void>;
  close(): void;
}

export type MemberAnswer = (typeof member.MemberAnswer)["Type"];
export type ClusterAnswer = (typeof cluster.ClusterAnswer)["Type"];
export type NodeAnswer = NodesAnswer["nodes"][number];
export type NodesAnswer = (typeof roster.NodesAnswer)["Type"];
export type SettingAnswer = (typeof settings.SettingAnswer)["Type"];
export type SettingsAnswer = (typeof settings.SettingsAnswer)["Type"];
export type InstancesAnswer = (typeof instances.InstancesAnswer)["Type"];
export type InstanceAnswer = (typeof instances.InstanceAnswer)["Type"];
export type OperatorAnswer = (typeof operators.OperatorAnswer)["Type"];
export type OperatorsAnswer = (typeof operators.OperatorsAnswer)["Type"];
export type CertificateAnswer = (typeof operators.CertificateAnswer)["Type"];
export type Written = (typeof shapes.Written)["Type"];
export type SettingWritten = (typeof settings.SettingWritten)["Type"];
export type AuditAnswer = (typeof log.AuditAnswer)["Type"];

export type BackupsAnswer = (typeof backups.BackupsAnswer)["Type"];
/** One commit, with its manifest as this version writes them. */
export type BackupAnswer = Omit<(typeof backups.BackupAnswer)["Type"], "manifest"> & { readonly manifest: Manifest };
export type BackupTaken = (typeof backups.BackupTaken)["Type"];
export type BackupPlan = (typeof backups.BackupPlan)["Type"];
export type RestorePlan = (typeof backups.RestorePlan)["Type"];
export type RestoreAnswer = (typeof backups.RestoreAnswer)["Type"];
export type VerifyAnswer = (typeof backups.VerifyAnswer)["Type"];
export type PushAnswer = (typeof backups.PushAnswer)["Type"];
export type RestorationAnswer = (typeof backups.RestorationAnswer)["Type"];

/** Entries with their events as events: type, v, id, and the fields of the type. */
export type EntryAnswer = Omit<(typeof log.EntryAnswer)["Type"], "events"> & { readonly events: readonly DomainEvent[] };
export type HistoryAnswer = Omit<(typeof log.HistoryAnswer)["Type"], "entries"> & { readonly entries: readonly EntryAnswer[] };
