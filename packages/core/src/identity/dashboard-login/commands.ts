/**
 * The commands of dashboard sessions. Only members may create a link or open a session, because only they have checked the certificate or
 * the link's secret.
 */
import * as Schema from "effect/Schema";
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
  fields: { linkHash: Hash, hash: Hash, from: text(64), browser: Schema.optionalKey(Hash) },
});
/** A member issues it when the person signs out, an operator to revoke a session. It also voids an unused link. */
export const EndDashboardSession = defineCommand({ type: "EndDashboardSession", roles: ["operator", "member"], id, fields: {} });
export const ExpireDashboardSession = defineCommand({ type: "ExpireDashboardSession", roles: ["member"], id, fields: {} });
