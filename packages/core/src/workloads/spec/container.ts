/** The Schemas of the values that a container's settings and a tenant's grants are made of. */
import * as Schema from "effect/Schema";
import { between, matching } from "../../kernel/fields.ts";

export const Capability = matching(/^(?!CAP_|ALL$)[A-Z][A-Z_]{1,31}$/, "a capability without CAP_, such as NET_ADMIN");
export const DroppedCapability = Schema.Union([Schema.Literal("ALL"), Capability]);
/** podman splits the value of `--device` at colons. */
export const DevicePath = matching(/^(?=.{1,255}$)\/dev(?:\/(?!\.\.?(?:\/|$))[\w.+@=-]+)+$/, "a path below /dev, without colons");
export const SysctlName = matching(/^(?=.{1,128}$)[a-z]+(?:\.[\w-]+)+$/, "a name such as net.core.somaxconn");
export const SysctlValue = matching(/^[\w .:/-]{1,256}$/, "numbers or words, without commas");
export const HostName = matching(/^(?!localhost$|__proto__$)\w[\w.-]{0,252}$/, "a host's name of letters, digits and _ . -");
/** To podman, `keep-groups` means the groups of the agent. */
export const ContainerGroup = matching(/^(?!keep-groups$)\w[\w.-]{0,31}$/, "a group's name or number");
export const CdiName = matching(/^(?=.{1,128}$)[A-Za-z][\w.-]*\/[A-Za-z][\w.-]*=\w[\w.:-]*$/, "VENDOR/CLASS=NAME");

/** Those that both engines know. */
export const ulimitNames =
  "core cpu data fsize locks memlock msgqueue nice nofile nproc rss rtprio rttime sigpending stack".split(" ");
/** As for the engines, -1 is no limit. */
const LimitValue = between(-1, Number.MAX_SAFE_INTEGER);
export const Ulimits = Schema.Record(
  Schema.String,
  Schema.Union([LimitValue, Schema.Struct({ soft: LimitValue, hard: LimitValue })]),
);
