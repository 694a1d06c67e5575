/** The settings that only a container has. All are of feature level 6. */
import * as Schema from "effect/Schema";
import { between, listOf, matching, text } from "../../kernel/fields.ts";

const optional = Schema.optionalKey;

export const Capability = matching(/^(?!CAP_|ALL$)[A-Z][A-Z_]{1,31}$/, "a capability without CAP_, such as NET_ADMIN");
export const DroppedCapability = Schema.Union([Schema.Literal("ALL"), Capability]);
/** podman splits the value of `--device` at colons. */
export const DevicePath = matching(/^(?=.{1,255}$)\/dev(?:\/(?!\.\.?(?:\/|$))[\w.+@=-]+)+$/, "a path below /dev, without colons");
export const SysctlName = matching(/^(?=.{1,128}$)[a-z]+(?:\.[\w-]+)+$/, "a name such as net.core.somaxconn");
export const SysctlValue = matching(/^[\w .:/-]{1,256}$/, "numbers or words, without commas");
export const PeerGroup = matching(/^[a-z0-9][a-z0-9-]{0,62}$/, "up to 63 small letters, digits and -");
export const HostName = matching(/^(?!localhost$|__proto__$)\w[\w.-]{0,252}$/, "a host's name of letters, digits and _ . -");

/** `file` is the schema of an artifact. A key that has its default is left out, and so is the whole if all are. */
export const containerSettings = <F extends Schema.Top>(file: F) =>
  Schema.Struct({
    /** For the image's entrypoint, in place of its CMD. */
    args: optional(listOf(text(16_384), 256)),
    workingDir: optional(text(1_024)),
    readOnlyRoot: optional(Schema.Literal(true)),
    capabilities: optional(listOf(Capability, 48)),
    dropCapabilities: optional(listOf(DroppedCapability, 48)),
    sysctls: optional(Schema.Record(Schema.String, SysctlValue)),
    devices: optional(listOf(Schema.Struct({ source: DevicePath, path: DevicePath, readOnly: Schema.Boolean }), 16)),
    /** Without `sizeBytes` it may grow to the instance's memory. */
    tmpfs: optional(listOf(Schema.Struct({ path: text(1_024), sizeBytes: optional(between(1, 2 ** 50)) }), 16)),
    /** It does not start if its image declares a VOLUME at which nothing is mounted. */
    requireVolumes: optional(Schema.Literal(true)),
    /** The containers of a tenant's group reach each other by name. The group changes without a restart of its members. */
    peerGroup: optional(PeerGroup),
    /** Its further names in that group. */
    peerNames: optional(listOf(HostName, 16)),
    /** Shown read-only. A packed folder is unpacked, and keeps its own modes. */
    assets: optional(listOf(Schema.Struct({ file, path: text(1_024), mode: between(0, 0o777) }), 16)),
  });
