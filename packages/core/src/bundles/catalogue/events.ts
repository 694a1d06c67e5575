/** What happens to the depot's catalogue. The id is the bundle's: the digest of its index. */
import * as Schema from "effect/Schema";
import { signatureCharsMax } from "../../identity/signature/sshsig.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { Index, listOf, matching, text, Timestamp } from "../../kernel/fields.ts";
import { digestPattern } from "../../workloads/artifact/names.ts";
import { depotLimits } from "./names.ts";
import { RoleName } from "../../metal/role/fields.ts";

export const BundleId = matching(digestPattern, "sha256: and 64 hex digits");
export const Signatures = listOf(text(signatureCharsMax), depotLimits.signatures);
/** The fields of an `OfferedBundle` beside its id. */
export const offerFields = { role: RoleName, version: text(128), indexBytes: Index, signatures: Signatures };

export const RoleBundle = Schema.Struct({
  ...offerFields,
  sequence: Index,
  /** "debian bookworm amd64". */
  platform: text(200),
  /** The kinds of its components. */
  components: listOf(text(32), 32),
  /** The artifacts that it consists of, beside its index, and their size together. */
  blobs: listOf(BundleId, depotLimits.blobs),
  bytes: Index,
  pushed: Timestamp,
  /** "role:name". */
  by: text(200),
});
export type RoleBundle = typeof RoleBundle.Type;

/** Also for a bundle that is there, when it gets other signatures. */
export const RoleBundlePushed = defineEvent({ type: "RoleBundlePushed", fields: { bundle: RoleBundle } });
export const RoleBundleRemoved = defineEvent({ type: "RoleBundleRemoved", fields: {} });

export const catalogueEvents = [RoleBundlePushed, RoleBundleRemoved];
export type CatalogueEvent = EventOf<(typeof catalogueEvents)[number]>;
