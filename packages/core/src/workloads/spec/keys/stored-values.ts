/** The Schemas of single values in a stored spec. The key table builds the spec from them. */
import * as Schema from "effect/Schema";
import { between, listOf, matching, text } from "../../../kernel/fields.ts";
import { privateField } from "../../../kernel/private-fields.ts";
import { driverNames } from "../drivers.ts";

export const dayMs = 86_400_000;
export const replicasMax = 5_000;

/** The name of a workload, tenant, port or volume. It is valid as a DNS label. */
export const Name = matching(
  /^[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?$/,
  "1 to 40 lower-case letters, digits and inner hyphens, a letter first",
);
export const Digest = matching(/^sha256:[0-9a-f]{64}$/, "sha256: and 64 hex digits");
export const Kind = Schema.Literals(["process", "container", "vm"]);
export const WorkloadType = Schema.Literals(["service", "daemon", "job"]);
export const Bytes = between(0, 2 ** 50);
export const VolumeDriver = Schema.Literals(driverNames);
export const VolumeLocation = matching(/^[^\s\p{Cc}]{1,512}$/u, "a path or SERVER:/EXPORT, without spaces");
export const MountOptions = matching(/^[\w.:=,+-]{1,256}$/, "mount options, with commas between them");

/** A file may write a full name, such as `shop/db`. The cluster binds it to an id, which has no slash. */
const usedName = "(?:[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?/)?[a-z](?:[a-z0-9-]{0,38}[a-z0-9])?";
export const UsedName = matching(
  new RegExp(`^${usedName}$`),
  "NAME or APPLICATION/NAME, in lower-case letters, digits and inner hyphens",
);
/** What the cluster stores for a `UsedName`. The address of a role is bound to SERVICE.ROLE. */
export const UsedId = matching(
  new RegExp(`^${usedName}(?:\\.[a-z][a-z0-9-]{0,39})?$`),
  "NAME or APPLICATION/NAME, in lower-case letters, digits and inner hyphens",
);
export const VolumeSource = matching(new RegExp(`^${usedName}(?:\\.[a-z0-9-]{1,63})?$`), "NAME or NAME.SLOT");

export const User = matching(
  /^(?:[A-Za-z_][\w.-]{0,31}|\d{1,9})(?::(?:[A-Za-z_][\w.-]{0,31}|\d{1,9}))?$/,
  "USER or USER:GROUP, by name or number",
);

/** A program and its arguments. */
export const Words = privateField("command", listOf(text(16_384), 256));
export const Path = text(1_024);
export const Permissions = between(0, 0o777);

/** `name` is the file's name on the node. */
export const ArtifactFile = Schema.Struct({ digest: Digest, name: text(255) });
export const ContainerImage = Schema.Union([ArtifactFile, Schema.Struct({ reference: text(512) })]);

/** The first byte must be even, since its lowest bit marks a multicast address. All zeros are refused too. */
export const UnicastMac = matching(/^(?!(?:00:){5}00$)[0-9a-f][02468ace](?::[0-9a-f]{2}){5}$/, "a unicast MAC address");
export const Ipv4 = matching(/^(?:(?:25[0-5]|2[0-4]\d|1\d\d|[1-9]?\d)(?:\.(?!$)|$)){4}$/, "an IPv4 address");
export const WantedAddress = Schema.Union([Schema.Literal("dhcp"), Ipv4]);

export const ReloadSignal = Schema.Literals(["SIGHUP", "SIGUSR1", "SIGUSR2", "SIGWINCH"]);
export const SecretReaction = Schema.Literals(["restart", "none", ...ReloadSignal.literals]);

export const Schedule = Schema.Struct({ cron: text(200), timeZone: text(64) });
export type Schedule = typeof Schedule.Type;

/** None can hold a password, and no part can be taken for an option of ssh. */
const locationForms = [
  /\/\P{Cc}+/u,
  /s3:https?:\/\/(?:[\w.-]+|\[[\da-fA-F:]+\])(?::\d{1,5})?\/\w[\w./-]*/u,
  /sftp:\/\/\w[\w.-]*@(?:\w[\w.-]*|\[[\da-fA-F:]+\])(?::\d{1,5})?\/[\w./-]+/u,
  /sftp:\w[\w.-]*@\w[\w.-]*:[\w./-]+/u,
].map(({ source }) => source);

export const Location = matching(
  new RegExp(`^(?=.{2,512}$)(?:${locationForms.join("|")})$`, "u"),
  "/FOLDER, sftp:USER@HOST:PATH, sftp://USER@HOST:PORT//PATH or s3:https://HOST/BUCKET",
);
export const SecretReference = matching(/^\$\{secrets:[^{}]{1,512}\}$/, "one reference, such as ${secrets:backup/password}");
export const HostKey = matching(/^(?:ssh|ecdsa)-[\w-]{1,40} [\w+/=]{20,2000}(?: \P{Cc}{0,200})?$/u, "a public key of ssh");
export const Region = matching(/^[\w-]{1,64}$/, "the name of a region");
export const Method = Schema.Literals(["snapshot", "live"]);
