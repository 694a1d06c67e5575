/** What the fake Hetzner sells, and what a project has there, as the vendor's JSON shows it. */

/** From the vendor's list of locations. */
const networkZones: Readonly<Record<string, string>> = { ash: "us-east", hil: "us-west", sin: "ap-southeast" };
const zoneOf = (location: string): string => networkZones[location] ?? "eu-central";

export interface FakeTypeLocation {
  /** There is room for some at the moment. */
  available: boolean;
  /** ISO time after which it can no longer be ordered there; null where it is not deprecated. */
  unavailableAfter: string | null;
}

export interface FakeServerType {
  readonly id: number;
  readonly name: string;
  readonly cores: number;
  /** GB. */
  readonly memory: number;
  readonly disk: number;
  readonly architecture: "x86" | "arm";
  /** EUR, before tax. */
  readonly hourly: string;
  readonly locations: Map<string, FakeTypeLocation>;
}

type Row = readonly [name: string, cores: number, memory: number, disk: number, hourly: string];

const europe: readonly Row[] = [
  ["cx23", 2, 4, 40, "0.0064000000"],
  ["cx33", 4, 8, 80, "0.0104000000"],
  ["cx43", 8, 16, 160, "0.0192000000"],
  ["cx53", 16, 32, 320, "0.0360000000"],
  ["cpx22", 2, 4, 80, "0.0128000000"],
  ["cpx32", 4, 8, 160, "0.0224000000"],
  ["cax11", 2, 4, 40, "0.0072000000"],
  ["cax21", 4, 8, 80, "0.0128000000"],
  ["ccx13", 2, 8, 80, "0.0256000000"],
];
/** The generation before is still sold overseas alone. */
const overseas: readonly Row[] = [
  ["cpx21", 3, 4, 80, "0.0192000000"],
  ["cpx31", 4, 8, 160, "0.0352000000"],
  ["ccx13", 2, 8, 80, "0.0320000000"],
];

/** Types by name, each with those of `locations` in which it is sold. cx22 and cx32 are withdrawn: the vendor's list no longer has them. */
export function soldIn(locations: readonly string[]): Map<string, FakeServerType> {
  const types = new Map<string, FakeServerType>();
  const rows = [...europe.map((row) => ({ row, isEurope: true })), ...overseas.map((row) => ({ row, isEurope: false }))];
  for (const { row, isEurope } of rows) {
    const [name, cores, memory, disk, hourly] = row;
    const known = types.get(name);
    const type: FakeServerType = known ?? {
      id: 100 + types.size,
      name,
      cores,
      memory,
      disk,
      architecture: name.startsWith("cax") ? "arm" : "x86",
      hourly,
      locations: new Map(),
    };
    for (const location of locations)
      if ((zoneOf(location) === "eu-central") === isEurope)
        type.locations.set(location, { available: true, unavailableAfter: null });
    types.set(name, type);
  }
  return types;
}

export const locationJson = (name: string, id = 1) => ({
  id,
  name,
  description: `${name} park`,
  country: "DE",
  city: "Falkenstein",
  latitude: 50.4,
  longitude: 12.3,
  network_zone: zoneOf(name),
});

export const serverTypeJson = (type: FakeServerType) => {
  const locations = [...type.locations];
  return {
    id: type.id,
    name: type.name,
    description: type.name.toUpperCase(),
    category: "cost_optimized",
    cores: type.cores,
    memory: type.memory,
    disk: type.disk,
    architecture: type.architecture,
    prices: locations.map(([location]) => ({
      location,
      price_hourly: { net: type.hourly, gross: type.hourly },
      price_monthly: { net: "6.4900000000", gross: "6.4900000000" },
    })),
    storage_type: "local",
    cpu_type: "shared",
    locations: locations.map(([name, { available, unavailableAfter }], at) => ({
      id: at + 1,
      name,
      available,
      recommended: available,
      deprecation: unavailableAfter === null ? null : { announced: "2025-10-16T06:00:00Z", unavailable_after: unavailableAfter },
    })),
  };
};

export const balancerTypeJson = (locations: readonly string[]) => ({
  id: 1,
  name: "lb11",
  description: "LB11",
  max_connections: 10_000,
  max_services: 5,
  max_targets: 25,
  max_assigned_certificates: 10,
  deprecation: null,
  prices: locations.map((location) => ({
    location,
    price_hourly: { net: "0.0120000000", gross: "0.0120000000" },
    price_monthly: { net: "7.4900000000", gross: "7.4900000000" },
  })),
});

export const pricingJson = {
  currency: "EUR",
  vat_rate: "19.00",
  volume: { price_per_gb_month: { net: "0.0440000000", gross: "0.0523600000" } },
};

export interface FakeImage {
  readonly id: number;
  /** Snapshots have none. */
  readonly name: string | null;
  readonly description: string;
  readonly architecture: "x86" | "arm";
  readonly diskGb?: number;
  readonly deprecation?: { readonly announced: string; readonly unavailable_after: string };
}

export const systemImages: readonly FakeImage[] = [
  { id: 114_690_387, name: "debian-12", description: "Debian 12", architecture: "x86" },
  { id: 114_690_389, name: "debian-12", description: "Debian 12", architecture: "arm" },
  { id: 310_554_929, name: "debian-13", description: "Debian 13", architecture: "x86" },
];

export const imageJson = (image: FakeImage) => ({
  id: image.id,
  type: image.name === null ? "snapshot" : "system",
  status: "available",
  name: image.name,
  description: image.description,
  architecture: image.architecture,
  image_size: null,
  disk_size: image.diskGb ?? 5,
  created: "1970-01-01T00:00:00.000Z",
  created_from: null,
  bound_to: null,
  os_flavor: "debian",
  os_version: "12",
  rapid_deploy: true,
  protection: { delete: false },
  deprecation: image.deprecation ?? null,
  deleted: null,
  labels: {},
});

/** Only what was made through the API has labels. */
export interface FakeResource {
  readonly id: number;
  name?: string;
  labels?: Readonly<Record<string, string>>;
}

export interface FakeRule {
  readonly direction: string;
  readonly protocol: string;
  readonly port?: string;
  readonly source_ips?: readonly string[];
  readonly destination_ips?: readonly string[];
}

export interface FakeNetwork extends FakeResource {
  readonly range?: string;
  /** Network zones in which it has a subnet. */
  readonly zones: readonly string[];
  /** Through a gateway of the project's own. */
  readonly hasWayOut: boolean;
}

export interface FakeFirewall extends FakeResource {
  /** "7400", "7000-8000" or "any": what TCP may come in on, from everywhere. */
  readonly ports: readonly string[];
  /** Once they are set, they stand in place of `ports`. */
  rules?: readonly FakeRule[];
}

export interface FakeGroup extends FakeResource {
  /** Beside the servers that were made into it through the API. */
  readonly servers: readonly number[];
}

const created = "1970-01-01T00:00:00.000Z";

export const networkJson = ({ id, name, labels = {}, range, zones, hasWayOut }: FakeNetwork) => ({
  id,
  name: name ?? `network-${id}`,
  ip_range: range ?? "10.0.0.0/8",
  subnets: zones.map((zone, at) => ({
    type: "cloud",
    ip_range: range ?? `10.${at}.0.0/16`,
    network_zone: zone,
    gateway: "10.0.0.1",
  })),
  routes: hasWayOut ? [{ destination: "0.0.0.0/0", gateway: "10.0.0.2" }] : [],
  servers: [],
  load_balancers: [],
  protection: { delete: false },
  labels,
  created,
});

export const firewallJson = ({ id, name, labels = {}, ports, rules }: FakeFirewall) => ({
  id,
  name: name ?? `firewall-${id}`,
  labels,
  created,
  rules:
    rules ??
    ports.map((port) => ({
      direction: "in",
      protocol: "tcp",
      port,
      source_ips: ["0.0.0.0/0", "::/0"],
      destination_ips: [],
      description: null,
    })),
  applied_to: [],
});

export const groupJson = ({ id, name, labels = {}, servers }: FakeGroup) => ({
  id,
  name: name ?? `group-${id}`,
  type: "spread",
  labels,
  created,
  servers,
});

export const sshKeyJson = (name: string, at: number) => ({
  id: 900 + at,
  name,
  fingerprint: "b7:2f:30:a0:2f:6c:58:6c:21:04:58:61:ba:06:3b:2f",
  public_key: "ssh-ed25519 AAAA",
  labels: {},
  created,
});
