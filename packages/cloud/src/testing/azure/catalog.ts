/** What the fake sells: sizes with where they are to be had, and images. */
interface FakeSize {
  readonly family: string;
  readonly cpus: number;
  readonly gb: number;
  readonly architecture: "x64" | "Arm64";
  readonly zones: readonly string[];
  readonly controllers: string;
  readonly disksMax: number;
  /** Not for new subscriptions: it retires. */
  readonly isBarred?: boolean;
}

const usual = { architecture: "x64", controllers: "SCSI", zones: ["1", "2"], disksMax: 4 } as const;

export const sizes: Readonly<Record<string, FakeSize>> = {
  Standard_B2s: { ...usual, family: "standardBSFamily", cpus: 2, gb: 4, isBarred: true },
  Standard_B2ls_v2: { ...usual, family: "standardBsv2Family", cpus: 2, gb: 4 },
  Standard_B2s_v2: { ...usual, family: "standardBsv2Family", cpus: 2, gb: 8 },
  Standard_D2s_v5: { ...usual, family: "standardDSv5Family", cpus: 2, gb: 8, zones: ["1", "2", "3"] },
  Standard_D2s_v6: { ...usual, family: "standardDSv6Family", cpus: 2, gb: 8, zones: ["1"], controllers: "NVMe", disksMax: 8 },
  Standard_D2ps_v5: { ...usual, family: "standardDPSv5Family", cpus: 2, gb: 8, architecture: "Arm64" },
};

/** May a machine of the size be made in the zone? "" is none. */
export function isSold(name: string, zone: string): boolean {
  const size = Object.hasOwn(sizes, name) ? sizes[name] : undefined;
  return size !== undefined && size.isBarred !== true && (zone === "" || size.zones.includes(zone));
}

export const skusOf = (region: string): readonly object[] =>
  Object.entries(sizes).map(([name, { family, cpus, gb, architecture, zones, controllers, disksMax, isBarred = false }]) => ({
    resourceType: "virtualMachines",
    name,
    family,
    locations: [region],
    locationInfo: [{ location: region, zones: ["1", "2", "3"] }],
    capabilities: Object.entries({
      vCPUs: String(cpus),
      MemoryGB: String(gb),
      MaxDataDiskCount: String(disksMax),
      CpuArchitectureType: architecture,
      HyperVGenerations: controllers === "NVMe" ? "V2" : "V1,V2",
      DiskControllerTypes: controllers,
    }).map(([capability, value]) => ({ name: capability, value })),
    restrictions: [
      ...(isBarred ? [{ type: "Location", values: [region], restrictionInfo: { locations: [region] } }] : []),
      ...(zones.length === 3
        ? []
        : [
            {
              type: "Zone",
              values: [region],
              restrictionInfo: { zones: ["1", "2", "3"].filter((zone) => !zones.includes(zone)) },
            },
          ]),
    ].map((restriction) => ({ ...restriction, reasonCode: "NotAvailableForSubscription" })),
  }));

interface FakeImage {
  readonly architecture: "x64" | "Arm64";
  readonly generation: "V1" | "V2";
  readonly controllers: string;
}

/** By publisher, offer and sku. */
export const images: Readonly<Record<string, FakeImage>> = {
  "Canonical:ubuntu-24_04-lts:server": { architecture: "x64", generation: "V2", controllers: "SCSI, NVMe" },
  "Canonical:ubuntu-24_04-lts:server-arm64": { architecture: "Arm64", generation: "V2", controllers: "SCSI, NVMe" },
  "Canonical:ubuntu-24_04-lts:server-gen1": { architecture: "x64", generation: "V1", controllers: "SCSI" },
  "Debian:debian-12:12-gen2": { architecture: "x64", generation: "V2", controllers: "SCSI" },
};

/** The subscription's own images are larger than Aether's default disk. */
export const imageGiB = { marketplace: 30, own: 64 };
