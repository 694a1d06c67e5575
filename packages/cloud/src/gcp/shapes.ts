/** Schemas of the fields that Aether reads from Google's API responses. Other fields are ignored. 64-bit numbers arrive as strings. */
import { succeed } from "effect/Effect";
import * as Schema from "effect/Schema";

const Text = Schema.String;
const Optional = Schema.optional(Schema.String);
const OptionalInt = Schema.optional(Schema.Int);
/** For fields that only messages and advice use. */
const TextOrEmpty = Schema.String.pipe(Schema.withDecodingDefaultKey(succeed("")));
const IntOrZero = Schema.Int.pipe(Schema.withDecodingDefaultKey(succeed(0)));
const NumberOrNaN = Schema.Number.pipe(Schema.withDecodingDefaultKey(succeed(Number.NaN)));
const list = <S extends Schema.Top>(item: S) => Schema.optional(Schema.Array(item));

const AccessConfig = Schema.Struct({ natIP: Optional });
const Interface = Schema.Struct({ networkIP: Optional, accessConfigs: list(AccessConfig) });

export const InstanceShape = Schema.Struct({
  id: Text,
  name: Text,
  status: Text,
  statusMessage: Optional,
  creationTimestamp: Text,
  /** A URL; the last part is the zone's name. */
  zone: Text,
  machineType: TextOrEmpty,
  labels: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  labelFingerprint: Optional,
  scheduling: Schema.optional(Schema.Struct({ provisioningModel: Optional })),
  networkInterfaces: list(Interface),
  disks: list(Schema.Struct({ source: TextOrEmpty, deviceName: TextOrEmpty, autoDelete: Schema.optional(Schema.Boolean) })),
});
export type GcpInstance = typeof InstanceShape.Type;

/** `zone`, `type` and `users`, which are the machines that have it, are URLs. */
export const DiskShape = Schema.Struct({
  name: Text,
  description: Optional,
  selfLink: Text,
  zone: Text,
  type: Text,
  sizeGb: Text,
  status: Text,
  sourceImage: Optional,
  users: list(Text),
  labels: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  labelFingerprint: Optional,
});
export type GcpDisk = typeof DiskShape.Type;

const OperationErrors = Schema.Struct({ errors: list(Schema.Struct({ code: Optional, message: Optional })) });

/** A change that runs at Compute Engine. It has failed if it is DONE and has an `error`. */
export const OperationShape = Schema.Struct({
  name: Text,
  status: Schema.Literals(["PENDING", "RUNNING", "DONE"]),
  /** The instance that it is about, by its number. */
  targetId: Optional,
  error: Schema.optional(OperationErrors),
});
export type Operation = typeof OperationShape.Type;

const Warning = Schema.Struct({ code: Optional, message: Optional });
export type ListWarning = typeof Warning.Type;

const page = { nextPageToken: Optional, warning: Schema.optional(Warning) };
const aggregated = <S extends Schema.Top>(scoped: S) =>
  Schema.Struct({ ...page, items: Schema.optional(Schema.Record(Schema.String, scoped)), unreachables: list(Text) });

export const InstancePage = aggregated(Schema.Struct({ instances: list(InstanceShape), warning: Schema.optional(Warning) }));
export const DiskPage = aggregated(Schema.Struct({ disks: list(DiskShape), warning: Schema.optional(Warning) }));

/** A network endpoint group: a load balancer's list of targets in one zone. */
export const GroupShape = Schema.Struct({ name: Text, zone: Optional, networkEndpointType: Optional });
export type EndpointGroup = typeof GroupShape.Type;
export const GroupPage = aggregated(
  Schema.Struct({ networkEndpointGroups: list(GroupShape), warning: Schema.optional(Warning) }),
);

export const EndpointShape = Schema.Struct({ instance: Optional, ipAddress: Optional, port: OptionalInt });
export type Endpoint = typeof EndpointShape.Type;
const EndpointRow = Schema.Struct({
  networkEndpoint: EndpointShape,
  healths: list(Schema.Struct({ healthState: Optional })),
});
export const EndpointPage = Schema.Struct({ ...page, items: list(EndpointRow) });
export type EndpointRow = typeof EndpointRow.Type;

/** A page of a plain list. An `aggregated` list, in contrast, groups its items by zone or region. */
export const pageOf = <S extends Schema.Top>(item: S) => Schema.Struct({ nextPageToken: Optional, items: list(item) });

const Deprecated = Schema.Struct({ state: Optional, replacement: Optional });
export const MachineTypeShape = Schema.Struct({
  name: TextOrEmpty,
  guestCpus: IntOrZero,
  memoryMb: IntOrZero,
  /** With the boot disk. */
  maximumPersistentDisks: OptionalInt,
  /** "X86_64" or "ARM64". */
  architecture: Optional,
  accelerators: list(Schema.Struct({ guestAcceleratorType: Optional })),
  deprecated: Schema.optional(Deprecated),
});
export type MachineType = typeof MachineTypeShape.Type;
export const ImageShape = Schema.Struct({
  name: TextOrEmpty,
  diskSizeGb: Optional,
  family: Optional,
  status: Optional,
  architecture: Optional,
  deprecated: Schema.optional(Deprecated),
});
export type GcpImage = typeof ImageShape.Type;
/** `subnetworks` and `network` are URLs. */
export const NetworkShape = Schema.Struct({
  name: TextOrEmpty,
  selfLink: TextOrEmpty,
  autoCreateSubnetworks: Schema.optional(Schema.Boolean),
  subnetworks: list(Text),
});
export type Network = typeof NetworkShape.Type;
export const SubnetShape = Schema.Struct({ name: TextOrEmpty, network: Text, selfLink: TextOrEmpty, ipCidrRange: Optional });
export type Subnet = typeof SubnetShape.Type;
export const FirewallShape = Schema.Struct({
  name: TextOrEmpty,
  network: TextOrEmpty,
  direction: Optional,
  disabled: Schema.optional(Schema.Boolean),
  allowed: list(Schema.Struct({ IPProtocol: Optional, ports: list(Text) })),
  sourceRanges: list(Text),
  sourceTags: list(Text),
  sourceServiceAccounts: list(Text),
  targetTags: list(Text),
  targetServiceAccounts: list(Text),
});
export type Firewall = typeof FirewallShape.Type;
export const RouterShape = Schema.Struct({
  name: TextOrEmpty,
  network: TextOrEmpty,
  nats: list(Schema.Struct({ name: Optional })),
});
export type Router = typeof RouterShape.Type;
const Quota = Schema.Struct({ metric: TextOrEmpty, limit: NumberOrNaN, usage: NumberOrNaN });
export const RegionShape = Schema.Struct({ name: TextOrEmpty, status: Optional, quotas: list(Quota), zones: list(Text) });
export const NamedShape = Schema.Struct({ name: TextOrEmpty });
export const PermissionsShape = Schema.Struct({ permissions: list(Text) });

export const SecretShape = Schema.Struct({
  name: Text,
  payload: Schema.Struct({ data: Optional, dataCrc32c: Schema.optional(Schema.Union([Schema.String, Schema.Number])) }),
});

/** A change that runs at Certificate Manager. `error.code` is a google.rpc.Code. */
export const LongOperationShape = Schema.Struct({
  name: Text,
  done: Schema.optional(Schema.Boolean),
  error: Schema.optional(Schema.Struct({ code: OptionalInt, message: Optional })),
});
export type LongOperation = typeof LongOperationShape.Type;

export const CertificateShape = Schema.Struct({
  name: Text,
  labels: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  sanDnsnames: list(Text),
  pemCertificate: Optional,
  expireTime: Optional,
  managed: Schema.optional(
    Schema.Struct({
      state: Optional,
      domains: list(Text),
      dnsAuthorizations: list(Text),
      provisioningIssue: Schema.optional(Schema.Struct({ reason: Optional })),
      authorizationAttemptInfo: list(Schema.Struct({ failureReason: Optional, details: Optional })),
    }),
  ),
});
export type GcpCertificate = typeof CertificateShape.Type;
export const CertificatePage = Schema.Struct({
  certificates: list(CertificateShape),
  nextPageToken: Optional,
  unreachable: list(Text),
});

/** An entry of a certificate map: the certificates that a load balancer shows for one host name. */
const MapEntryShape = Schema.Struct({
  name: Text,
  hostname: Optional,
  certificates: list(Text),
  labels: Schema.optional(Schema.Record(Schema.String, Schema.String)),
});
export type MapEntry = typeof MapEntryShape.Type;
export const MapEntryPage = Schema.Struct({
  certificateMapEntries: list(MapEntryShape),
  nextPageToken: Optional,
  unreachable: list(Text),
});

/** A DNS authorization: the record that proves control of a domain, so that Google issues certificates for it. */
export const AuthorizationShape = Schema.Struct({
  name: Text,
  domain: Text,
  labels: Schema.optional(Schema.Record(Schema.String, Schema.String)),
  dnsResourceRecord: Schema.optional(Schema.Struct({ name: Optional, type: Optional, data: Optional })),
});
export type DnsAuthorization = typeof AuthorizationShape.Type;

/** The last part of a URL or path of Google's, which is the thing's own name. */
export const lastPart = (path: string): string => path.slice(path.lastIndexOf("/") + 1);
