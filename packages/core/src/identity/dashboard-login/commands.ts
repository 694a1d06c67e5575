/** What can be asked about the dashboard's sessions. Only a member has seen the certificate or the secret that the first two rest on. */
import { defineCommand } from "../../kernel/define.ts";
import { hex, text } from "../../kernel/fields.ts";
import { Hash, linkFields } from "./events.ts";

const id = hex(12, 12);

/** Answers `{until}`. */
export const CreateDashboardLink = defineCommand({ type: "CreateDashboardLink", roles: ["member"], id, fields: linkFields });
/** Answers `{until}`. */
export const OpenDashboardSession = defineCommand({
  type: "OpenDashboardSession",
  roles: ["member"],
  id,
  fields: { linkHash: Hash, hash: Hash, from: text(64) },
});
/** From a member, it is the person who signs out. It also voids a link. */
export const EndDashboardSession = defineCommand({ type: "EndDashboardSession", roles: ["operator", "member"], id, fields: {} });
export const ExpireDashboardSession = defineCommand({ type: "ExpireDashboardSession", roles: ["member"], id, fields: {} });
