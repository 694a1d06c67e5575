/** Schemas of the fields that the provider reads from Azure's answers, under Azure's own names. */
import * as Schema from "effect/Schema";

const optional = Schema.optionalKey;
const Tags = Schema.Record(Schema.String, Schema.String);
const Ref = Schema.Struct({ id: Schema.String });
const Status = Schema.Struct({ code: optional(Schema.String), message: optional(Schema.String) });
export const StatusesShape = Schema.Struct({ statuses: optional(Schema.Array(Status)) });
const DiskViewShape = Schema.Struct({ ...StatusesShape.fields, name: optional(Schema.String) });
const DataDiskShape = Schema.Struct({
  lun: Schema.Number,
  managedDisk: optional(Ref),
  toBeDetached: optional(Schema.Boolean),
  deleteOption: optional(Schema.String),
});

export const MachineShape = Schema.Struct({
  id: Schema.String,
  name: Schema.String,
  location: optional(Schema.String),
  zones: optional(Schema.Array(Schema.String)),
  tags: optional(Tags),
  properties: Schema.Struct({
    vmId: Schema.String,
    provisioningState: Schema.String,
    timeCreated: Schema.String,
    priority: optional(Schema.String),
    hardwareProfile: optional(Schema.Struct({ vmSize: optional(Schema.String) })),
    /** Only a spot machine has one. */
    evictionPolicy: optional(Schema.String),
    storageProfile: optional(
      Schema.Struct({
        osDisk: optional(Schema.Struct({ managedDisk: optional(Ref) })),
        dataDisks: optional(Schema.Array(DataDiskShape)),
      }),
    ),
    networkProfile: optional(Schema.Struct({ networkInterfaces: optional(Schema.Array(Ref)) })),
    instanceView: optional(Schema.Struct({ ...StatusesShape.fields, disks: optional(Schema.Array(DiskViewShape)) })),
  }),
});
export type Machine = typeof MachineShape.Type;

export const DiskShape = Schema.Struct({
  name: Schema.String,
  location: Schema.String,
  zones: optional(Schema.Array(Schema.String)),
  tags: optional(Tags),
  sku: optional(Schema.Struct({ name: optional(Schema.String) })),
  /** The id of the machine that has it. */
  managedBy: optional(Schema.String),
  properties: Schema.Struct({
    provisioningState: optional(Schema.String),
    diskSizeGB: optional(Schema.Number),
    osType: optional(Schema.String),
    LastOwnershipUpdateTime: optional(Schema.String),
  }),
});
export type ManagedDisk = typeof DiskShape.Type;

/** A machine in a list that is asked for with `statusOnly`: its ids and its power state, without tags. */
export const MachineStatusShape = Schema.Struct({
  id: optional(Schema.String),
  properties: optional(Schema.Struct({ vmId: optional(Schema.String), instanceView: optional(StatusesShape) })),
});

/** The private address is given directly. The public one is given only if the request expands `publicIPAddress`. */
export const NicShape = Schema.Struct({
  id: Schema.String,
  properties: Schema.Struct({
    ipConfigurations: optional(
      Schema.Array(
        Schema.Struct({
          properties: optional(
            Schema.Struct({
              privateIPAddress: optional(Schema.String),
              subnet: optional(Ref),
              publicIPAddress: optional(
                Schema.Struct({ id: Schema.String, properties: optional(Schema.Struct({ ipAddress: optional(Schema.String) })) }),
              ),
            }),
          ),
        }),
      ),
    ),
  }),
});
export type Nic = typeof NicShape.Type;

export const PublicAddressShape = Schema.Struct({
  id: Schema.String,
  properties: Schema.Struct({ ipAddress: optional(Schema.String) }),
});

export const TagsShape = Schema.Struct({ properties: optional(Schema.Struct({ tags: optional(Tags) })) });

export const SubscriptionShape = Schema.Struct({
  subscriptionId: optional(Schema.String),
  displayName: optional(Schema.String),
  state: optional(Schema.String),
});
export const GroupShape = Schema.Struct({ location: optional(Schema.String) });
export const RegistrationShape = Schema.Struct({ registrationState: optional(Schema.String) });
export const PermissionShape = Schema.Struct({
  actions: optional(Schema.Array(Schema.String)),
  notActions: optional(Schema.Array(Schema.String)),
});
export type Permission = typeof PermissionShape.Type;
export const UsageShape = Schema.Struct({
  name: optional(Schema.Struct({ value: optional(Schema.String), localizedValue: optional(Schema.String) })),
  currentValue: optional(Schema.Number),
  limit: optional(Schema.Number),
});
/** A size of machine: where it is sold, its CPUs and memory (`capabilities`), and where this subscription may not use it. */
export const SkuShape = Schema.Struct({
  resourceType: optional(Schema.String),
  name: Schema.String,
  family: optional(Schema.String),
  locationInfo: optional(
    Schema.Array(Schema.Struct({ location: optional(Schema.String), zones: optional(Schema.Array(Schema.String)) })),
  ),
  capabilities: optional(Schema.Array(Schema.Struct({ name: optional(Schema.String), value: optional(Schema.String) }))),
  restrictions: optional(
    Schema.Array(
      Schema.Struct({
        type: optional(Schema.String),
        reasonCode: optional(Schema.String),
        restrictionInfo: optional(
          Schema.Struct({ locations: optional(Schema.Array(Schema.String)), zones: optional(Schema.Array(Schema.String)) }),
        ),
      }),
    ),
  ),
});
export type Sku = typeof SkuShape.Type;
export const NamedShape = Schema.Struct({ name: Schema.String });

/** An image of the marketplace, a resource group or a gallery. Only the first kind says which machines it suits. */
export const ImageShape = Schema.Struct({
  name: optional(Schema.String),
  properties: optional(
    Schema.Struct({
      /** "x64" or "Arm64". */
      architecture: optional(Schema.String),
      /** "V1" or "V2". */
      hyperVGeneration: optional(Schema.String),
      features: optional(Schema.Array(Schema.Struct({ name: optional(Schema.String), value: optional(Schema.String) }))),
      /** Of the marketplace. Azure sends the size without documenting it. */
      osDiskImage: optional(Schema.Struct({ sizeInGb: optional(Schema.Number) })),
      storageProfile: optional(
        Schema.Struct({
          osDisk: optional(Schema.Struct({ diskSizeGB: optional(Schema.Number) })),
          osDiskImage: optional(Schema.Struct({ sizeInGB: optional(Schema.Number) })),
        }),
      ),
      imageDeprecationStatus: optional(Schema.Struct({ imageState: optional(Schema.String) })),
    }),
  ),
});
export type Image = typeof ImageShape.Type;

const SubnetShape = Schema.Struct({
  id: Schema.String,
  name: Schema.String,
  properties: optional(
    Schema.Struct({
      natGateway: optional(Ref),
      routeTable: optional(Ref),
      networkSecurityGroup: optional(Ref),
      addressPrefix: optional(Schema.String),
      addressPrefixes: optional(Schema.Array(Schema.String)),
      /** False for a private subnet, which new ones are. */
      defaultOutboundAccess: optional(Schema.Boolean),
    }),
  ),
});
export type Subnet = typeof SubnetShape.Type;
export const NetworkShape = Schema.Struct({
  name: Schema.String,
  location: Schema.String,
  properties: Schema.Struct({ subnets: Schema.Array(SubnetShape) }),
});
export type Network = typeof NetworkShape.Type;

const texts = optional(Schema.Array(Schema.String));
const RuleShape = Schema.Struct({
  name: optional(Schema.String),
  properties: Schema.Struct({
    access: Schema.String,
    direction: Schema.String,
    priority: Schema.Number,
    protocol: Schema.String,
    sourceAddressPrefix: optional(Schema.String),
    sourceAddressPrefixes: texts,
    destinationPortRange: optional(Schema.String),
    destinationPortRanges: texts,
  }),
});
export type SecurityRule = typeof RuleShape.Type;
export const SecurityGroupShape = Schema.Struct({
  name: Schema.String,
  properties: optional(Schema.Struct({ securityRules: optional(Schema.Array(RuleShape)) })),
});
export type SecurityGroup = typeof SecurityGroupShape.Type;

/** An override of the health probe for one entry of a load balancer's pool. "Down" gets no new connections, and "None" overrides nothing. */
const AddressState = Schema.Literals(["None", "Up", "Down"]);
export const PoolAddressShape = Schema.Struct({
  name: Schema.String,
  properties: optional(
    Schema.Struct({
      ipAddress: optional(Schema.String),
      virtualNetwork: optional(Ref),
      subnet: optional(Ref),
      loadBalancerFrontendIPConfiguration: optional(Ref),
      networkInterfaceIPConfiguration: optional(Ref),
      adminState: optional(AddressState),
    }),
  ),
});
export type PoolAddress = typeof PoolAddressShape.Type;
export const PoolShape = Schema.Struct({
  name: Schema.String,
  etag: Schema.String,
  properties: Schema.Struct({
    location: optional(Schema.String),
    drainPeriodInSeconds: optional(Schema.Number),
    virtualNetwork: optional(Ref),
    syncMode: optional(Schema.String),
    loadBalancerBackendAddresses: optional(Schema.Array(PoolAddressShape)),
  }),
});
export type Pool = typeof PoolShape.Type;
