/** The ways to fence a node, as they are stored. */
import * as Schema from "effect/Schema";
import { between, matching, text } from "../../kernel/fields.ts";

const optional = Schema.optionalKey;

/**
 * Fence devices may use only secrets under these paths. The password is sent to an address that an operator chooses, and secret folders and
 * stores also hold the secrets of other clusters and programs.
 */
export const isFenceDeviceSecret = (reference: string): boolean => /^\$\{secrets:(?:bmc|pdu|chassis)[/@#}]/.test(reference);

/** The member that calls the fence device resolves the reference. */
export const SecretReference = matching(/^\$\{secrets:[^\s{}]{1,256}\}$/, "a reference such as ${secrets:bmc/password}").check(
  Schema.makeFilter((reference: string) => isFenceDeviceSecret(reference) || "expected a secret under bmc/, pdu/ or chassis/"),
);

/** Without `fingerprint` and `ca` the system's authorities check the certificate. */
export const httpsAccess = {
  url: matching(/^https:\/\/[^\s/@?#]{1,260}(?:\/[^\s?#]{0,256})?$/, "https://HOST[:PORT][/PATH], without user or password"),
  user: text(128),
  password: SecretReference,
  fingerprint: optional(matching(/^sha256:[0-9a-f]{64}$/, "sha256: and 64 hex digits")),
  /** PEM. */
  ca: optional(text(16_384)),
};

const level = <const T extends string, const F extends Schema.Struct.Fields>(type: T, fields: F) =>
  Schema.Struct({ type: Schema.Literal(type), ...fields });

export const PowerFenceLevel = Schema.Union([
  level("provider", {}),
  /** The path names the system; without one the service must have only one. */
  level("redfish", httpsAccess),
  level("ipmi", {
    host: matching(/^[0-9A-Za-z:][0-9A-Za-z.:-]{0,252}$/, "a host name or an IP address"),
    port: between(1, 65_535),
    user: text(16),
    password: SecretReference,
    cipher: optional(between(1, 17)),
  }),
  /** Redfish outlets, one for each power supply. All must be off. */
  level("outlet", { outlets: Schema.Array(Schema.Struct(httpsAccess)).check(Schema.isMinLength(1), Schema.isMaxLength(4)) }),
  /** The node's labels `chassis` and `slot` say where it is. */
  level("chassis", {}),
]);
export type PowerFenceLevel = typeof PowerFenceLevel.Type;

export const LeaseFenceLevel = level("lease", { by: Schema.Literals(["watchdog", "epochs"]) });
export type LeaseFenceLevel = typeof LeaseFenceLevel.Type;

export const FenceLevel = Schema.Union([...PowerFenceLevel.members, LeaseFenceLevel]);
export type FenceLevel = typeof FenceLevel.Type;

export const FenceLevelType = Schema.Literals(["provider", "redfish", "ipmi", "outlet", "chassis", "lease"]);
export const fenceLevelsMax = 8;

/** The switches that a level names, spelled so that they can be compared. */
export function deviceAddresses(one: FenceLevel): readonly string[] {
  const plain = ({ url }: { readonly url: string }) =>
    url
      .toLowerCase()
      .replace(/:443(?=\/|$)/, "")
      .replace(/\/$/, "");
  if (one.type === "ipmi") return [`${one.host.toLowerCase()} port ${one.port}`];
  if (one.type === "outlet") return one.outlets.map(plain);
  return one.type === "redfish" ? [plain(one)] : [];
}
