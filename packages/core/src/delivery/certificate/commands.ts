/** What can be asked of the TLS certificates of routed hosts, and of the ACME server. A certificate's id is its host. */
import * as Schema from "effect/Schema";
import { DomainName } from "../zones/fields.ts";
import { defineCommand } from "../../kernel/define.ts";
import { Host } from "../routing/spec.ts";
import { Sealed } from "../../workloads/secret/events.ts";
import { AcmeServer, Challenge, failed, inspected, issued } from "./events.ts";
import { AnyZone, ChallengeRecord } from "./zone-events.ts";

const member = { roles: ["member"], id: Host } as const;

/** Makes the row agree with the routes of its host, and with its secret. */
export const SyncCertificate = defineCommand({ ...member, type: "SyncHostCertificate", fields: {} });
export const PublishChallenge = defineCommand({ ...member, type: "PublishHostChallenge", fields: { challenge: Challenge } });
export const RecordCertificate = defineCommand({
  ...member,
  type: "RecordHostCertificate",
  fields: { ...issued, source: Schema.Literals(["cluster", "acme"]), sealed: Sealed },
});
export const FailCertificate = defineCommand({ ...member, type: "FailHostCertificate", fields: failed });
export const RecordInspection = defineCommand({
  ...member,
  type: "RecordHostCertificateInspection",
  fields: { ...inspected, secret: Schema.String },
});
export const RenewCertificate = defineCommand({ type: "RenewHostCertificate", roles: ["operator"], id: Host, fields: {} });

export const acmeId = "server";
export const SetAcmeServer = defineCommand({
  type: "SetAcmeServer",
  roles: ["operator"],
  id: Schema.String.check(Schema.isPattern(/^server$/, { expected: acmeId })),
  fields: { server: AcmeServer },
});
/** The account's key is made once. */
export const RecordAcmeAccount = defineCommand({ ...member, type: "RecordAcmeAccount", fields: { sealed: Sealed } });

const ofOperator = { roles: ["operator"], id: DomainName } as const;
const ofLeader = { roles: ["member"], id: DomainName, fields: { record: ChallengeRecord } } as const;

export const SetAcmeZone = defineCommand({ ...ofOperator, type: "SetAcmeZone", fields: { zone: AnyZone } });
export const RemoveAcmeZone = defineCommand({ ...ofOperator, type: "RemoveAcmeZone", fields: {} });
export const AnnounceAcmeRecord = defineCommand({ ...ofLeader, type: "AnnounceAcmeRecord" });
export const ForgetAcmeRecord = defineCommand({ ...ofLeader, type: "ForgetAcmeRecord" });
