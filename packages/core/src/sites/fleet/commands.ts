import * as Schema from "effect/Schema";
import { defineCommand } from "../../kernel/define.ts";
import { ClusterName, Index, listOf, text } from "../../kernel/fields.ts";
import { lastHeardFields } from "./events.ts";
import { Envelope } from "./statement.ts";

const byPerson = { roles: ["operator"], id: ClusterName } as const;
const byMember = { roles: ["member"], id: ClusterName } as const;

/** `replace`: also if the hub knows another site of this name, or a later state of it. */
export const addFields = { envelope: Envelope, replace: Schema.optionalKey(Schema.Boolean) };
/** Trusts the keys that have signed this exported summary. */
export const AddSite = defineCommand({ ...byPerson, type: "AddSite", fields: addFields });
export const ImportSiteSummary = defineCommand({ ...byPerson, type: "ImportSiteSummary", fields: { envelope: Envelope } });
export const RemoveSite = defineCommand({ ...byPerson, type: "RemoveSite", fields: {} });

export const RecordSiteSummary = defineCommand({ ...byMember, type: "RecordSiteSummary", fields: { envelope: Envelope } });
/** `trustedAt`: the log index of the identity that the member has compared with. */
export const RecordSiteConflict = defineCommand({
  ...byMember,
  type: "RecordSiteConflict",
  fields: { why: text(400), trustedAt: Index },
});

export const silentAtOnce = 500;
export const RecordSilentSites = defineCommand({
  type: "RecordSilentSites",
  roles: ["member"],
  id: text(16),
  fields: { sites: listOf(Schema.Struct({ name: ClusterName, ...lastHeardFields }), silentAtOnce) },
});
