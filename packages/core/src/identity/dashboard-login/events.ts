/** What happens to a link to the dashboard, and to the session that it opens. Hashes are SHA-256 of 256 random bits. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, hex, Index, text, Timestamp } from "../../kernel/fields.ts";
import { PersonRole } from "../operator/events.ts";
import { ttlMsMax } from "./protocol.ts";

export const Hash = hex(64, 64);
export const Ttl = between(1_000, ttlMsMax);

/** `name`, `issue` and `notAfter` are those of the certificate that asked. `direct`: members are to listen beyond loopback. */
export const linkFields = {
  name: text(64),
  role: PersonRole,
  issue: Index,
  notAfter: Timestamp,
  ttlMs: Ttl,
  direct: Schema.Boolean,
  hash: Hash,
  /** The login `issue` was made in the browser for this session alone, and ends with it. */
  ownLogin: Schema.optionalKey(Schema.Literal(true)),
};

export const DashboardLinkCreated = defineEvent({
  type: "DashboardLinkCreated",
  fields: { ...linkFields, until: Timestamp },
});
/** `from`: the IP address that used the link. `browser` (level 9): the hash of the cookie that tells which sessions end together. */
export const DashboardSessionOpened = defineEvent({
  type: "DashboardSessionOpened",
  fields: { name: text(64), from: text(64), until: Timestamp, hash: Hash, browser: Schema.optionalKey(Hash) },
});
export const DashboardSessionEnded = defineEvent({
  type: "DashboardSessionEnded",
  fields: { name: text(64), why: Schema.Literals(["signed-out", "revoked", "expired", "displaced"]) },
});

export const dashboardEvents = [DashboardLinkCreated, DashboardSessionOpened, DashboardSessionEnded];
export type DashboardEvent = EventOf<(typeof dashboardEvents)[number]>;
