/** What the fake EC2 offers in its region, and the images and networks of its account, as answers show them. */
import { leaf, Refused, set, tag, valuesOf, type Form, type Xml } from "./xml-answer.ts";

/** Debian's account, whose images the default is one of. */
const debian = "136693071363";
export const account = "123456789012";

interface FakeType {
  readonly cpus: number;
  readonly memoryMb: number;
  readonly architecture: "x86_64" | "arm64";
  /** Letters of its zones. */
  readonly zones: readonly string[];
  /** With the root disk. 27 if absent. */
  readonly attachmentsMax?: number;
  readonly isXen?: boolean;
}

const types: Readonly<Record<string, FakeType>> = {
  "t4g.small": { cpus: 2, memoryMb: 2048, architecture: "arm64", zones: ["a", "b"] },
  "t4g.large": { cpus: 2, memoryMb: 8192, architecture: "arm64", zones: ["a", "b"] },
  "t3.medium": { cpus: 2, memoryMb: 4096, architecture: "x86_64", zones: ["a", "b"] },
  "t3.large": { cpus: 2, memoryMb: 8192, architecture: "x86_64", zones: ["a"] },
  "m7i.large": { cpus: 2, memoryMb: 8192, architecture: "x86_64", zones: ["a", "b", "c"], attachmentsMax: 32 },
  "m4.large": { cpus: 2, memoryMb: 8192, architecture: "x86_64", zones: ["a"], attachmentsMax: 40, isXen: true },
};
export const typeOf = (name: string): FakeType | undefined => types[name];
export const isType = (name: string): boolean => Object.hasOwn(types, name);
export const isIn = (name: string, zone: string): boolean => types[name]?.zones.includes(zone.slice(-1)) === true;

export interface FakeImage {
  readonly id: string;
  readonly owner: string;
  readonly createdAt: string;
  readonly name: string;
  readonly architecture: string;
  readonly rootDevice: string;
  readonly diskGiB: number;
  /** Shown to others than its owner only when it is asked for by its id. */
  readonly deprecatedAt?: string;
}

const image = (id: string, owner: string, createdAt: string, name: string): FakeImage => ({
  id,
  owner,
  createdAt,
  name,
  rootDevice: "/dev/xvda",
  diskGiB: 8,
  architecture: name.includes("amd64") ? "x86_64" : "arm64",
});

/** An account's own image, which is larger than the default disk, and names its root device as Ubuntu does. */
export const largeImage = "ami-0b16000000000000a";

export const images: readonly FakeImage[] = [
  { ...image(largeImage, account, "2025-11-02T00:00:00.000Z", "large"), rootDevice: "/dev/sda1", diskGiB: 100 },
  image("ami-0deb13a0000000008", debian, "2025-12-01T00:00:00.000Z", "debian-13-amd64-20251201-2313"),
  image("ami-0deb13a0000000009", debian, "2025-12-01T00:00:00.000Z", "debian-13-arm64-20251201-2313"),
  image("ami-0123456789abcdef0", account, "2025-11-01T00:00:00.000Z", "aether-base"),
  image("ami-0deb12a0000000001", debian, "2025-09-08T00:00:00.000Z", "debian-12-arm64-20250908-2229"),
  image("ami-0deb12a0000000003", debian, "2025-11-17T00:00:00.000Z", "debian-12-arm64-20251117-2299"),
  image("ami-0deb12a0000000002", debian, "2025-10-06T00:00:00.000Z", "debian-12-arm64-20251006-2257"),
  image("ami-0deb12a0000000004", debian, "2025-12-01T00:00:00.000Z", "debian-12-amd64-20251201-2313"),
  image("ami-0deb12a0000000005", debian, "2025-12-02T00:00:00.000Z", "debian-12-backports-arm64-20251202-2314"),
  image("ami-0bad12a0000000006", "210987654321", "2025-12-03T00:00:00.000Z", "debian-12-arm64-20251203-2315"),
  {
    ...image("ami-01d12a00000000007", debian, "1967-10-01T00:00:00.000Z", "debian-12-arm64-19671001-1"),
    deprecatedAt: "1969-10-01T00:00:00.000Z",
  },
];
/** The newest of Debian's own for the processor of the tests' usual size. */
export const newestDebian = "ami-0deb12a0000000003";
export const deprecatedDebian = "ami-01d12a00000000007";

interface FakeSubnet {
  readonly letter: string;
  readonly free: number;
  readonly vpc: string;
}
export const vpc = "vpc-0a1b2c3d";
const subnets: Readonly<Record<string, FakeSubnet>> = {
  "subnet-0a1b2c3d": { letter: "a", free: 250, vpc },
  "subnet-1b2c3d4e": { letter: "b", free: 250, vpc },
  "subnet-2c3d4e5f": { letter: "b", free: 0, vpc },
  "subnet-5f607182": { letter: "c", free: 250, vpc },
  "subnet-3d4e5f60": { letter: "a", free: 250, vpc },
};

const defaultSubnets = new Set(["subnet-0a1b2c3d", "subnet-1b2c3d4e", "subnet-5f607182"]);

/** By what the internet is reached. The first table is the main one. */
const routes: readonly (readonly [target: string, id: string, subnets: readonly string[]])[] = [
  ["gatewayId", "igw-0a1b2c3d", []],
  ["natGatewayId", "nat-0a1b2c3d", ["subnet-3d4e5f60"]],
];

/** Answers to the calls about what the account has beside its instances; null for another call. */
export function describe(
  action: string,
  own: Form,
  place: { readonly region: string; readonly hasDefaultVpc: boolean },
): Xml | null {
  const of = new Map(own);
  const filters = filtersOf(own);
  switch (action) {
    case "DescribeInstanceTypeOfferings": {
      const names = Object.keys(types).filter((name) => fits(filters.get("instance-type"), name));
      const isByZone = of.get("LocationType") === "availability-zone";
      const offers = names.flatMap((name) => {
        const places = isByZone ? (types[name]?.zones ?? []).map((letter) => place.region + letter) : [place.region];
        return places.map(
          (location) =>
            leaf("instanceType", name) + leaf("locationType", of.get("LocationType") ?? "region") + leaf("location", location),
        );
      });
      return set("instanceTypeOfferingSet", offers);
    }
    case "DescribeInstanceTypes":
      return set("instanceTypeSet", valuesOf(own, "InstanceType").map(typeXml));
    case "DescribeImages":
      return set("imagesSet", chosenImages(own, filters).map(imageXml));
    case "DescribeSubnets": {
      const asked = valuesOf(own, "SubnetId");
      for (const id of asked) subnetZone(id, place.region);
      const isDefault = (id: string): boolean => place.hasDefaultVpc && defaultSubnets.has(id);
      const candidates = Object.keys(subnets).filter((id) => fits(filters.get("default-for-az"), String(isDefault(id))));
      const shown = candidates.filter((id) => (asked.length === 0 ? fits(filters.get("subnet-id"), id) : asked.includes(id)));
      return set(
        "subnetSet",
        shown.map((id) => subnetXml(id, place.region)),
      );
    }
    case "DescribeRouteTables":
      return set("routeTableSet", fits(filters.get("vpc-id"), vpc) ? routes.map(routesXml) : []);
    case "DescribeAccountAttributes":
      return set("accountAttributeSet", [
        leaf("attributeName", "default-vpc") +
          set("attributeValueSet", [leaf("attributeValue", place.hasDefaultVpc ? vpc : "none")]),
      ]);
    default:
      return null;
  }
}

export function subnetZone(id: string, region: string): string {
  const subnet = subnets[id];
  if (subnet === undefined) throw new Refused(400, "InvalidSubnetID.NotFound", `the subnet ID '${id}' does not exist`);
  return region + subnet.letter;
}

export function filtersOf(own: Form): ReadonlyMap<string, readonly string[]> {
  return new Map(
    own.flatMap(([key, name]) => {
      const nth = /^Filter\.(\d+)\.Name$/.exec(key)?.[1];
      return nth === undefined ? [] : [[name, valuesOf(own, `Filter.${nth}.Value`)] as const];
    }),
  );
}

/** Without such a filter all do. */
export const fits = (patterns: readonly string[] | undefined, text: string): boolean =>
  patterns === undefined ||
  patterns.some((pattern) => new RegExp(`^${pattern.replaceAll(".", "\\.").replaceAll("*", ".*")}$`).test(text));

function chosenImages(own: Form, filters: ReadonlyMap<string, readonly string[]>): readonly FakeImage[] {
  const ids = valuesOf(own, "ImageId");
  const unknown = ids.find((id) => images.every((one) => one.id !== id));
  if (unknown !== undefined) throw new Refused(400, "InvalidAMIID.NotFound", `the image id '[${unknown}]' does not exist`);
  const owners = valuesOf(own, "Owner");
  return images.filter(
    (one) =>
      (ids.length === 0 ? one.deprecatedAt === undefined : ids.includes(one.id)) &&
      (owners.length === 0 || owners.includes(one.owner)) &&
      fits(filters.get("name"), one.name) &&
      fits(filters.get("image-id"), one.id),
  );
}

const imageXml = (one: FakeImage): Xml =>
  leaf("imageId", one.id) +
  leaf("creationDate", one.createdAt) +
  leaf("name", one.name) +
  leaf("architecture", one.architecture) +
  leaf("rootDeviceType", "ebs") +
  leaf("rootDeviceName", one.rootDevice) +
  set("blockDeviceMapping", [leaf("deviceName", one.rootDevice) + tag("ebs", leaf("volumeSize", one.diskGiB))]) +
  (one.deprecatedAt === undefined ? "" : leaf("deprecationTime", one.deprecatedAt));

function typeXml(name: string): Xml {
  const type = types[name];
  if (type === undefined) throw new Refused(400, "InvalidInstanceType", `there is no instance type ${name}`);
  const processor = tag("processorInfo", tag("supportedArchitectures", tag("item", type.architecture)));
  const size = tag("vCpuInfo", leaf("defaultVCpus", type.cpus)) + tag("memoryInfo", leaf("sizeInMiB", type.memoryMb));
  const ebs = tag("ebsInfo", leaf("maximumEbsAttachments", type.attachmentsMax ?? 27));
  return leaf("instanceType", name) + leaf("hypervisor", type.isXen === true ? "xen" : "nitro") + processor + size + ebs;
}

const subnetXml = (id: string, region: string): Xml =>
  leaf("subnetId", id) +
  leaf("vpcId", subnets[id]?.vpc ?? "") +
  leaf("availabilityZone", subnetZone(id, region)) +
  leaf("cidrBlock", "10.0.0.0/20") +
  leaf("availableIpAddressCount", subnets[id]?.free ?? 0);

function routesXml([target, id, own]: (typeof routes)[number], at: number): Xml {
  const associations = own.map((subnet) => leaf("subnetId", subnet) + leaf("main", "false"));
  return (
    set("associationSet", at === 0 ? [leaf("main", "true")] : associations) +
    set("routeSet", [leaf("destinationCidrBlock", "0.0.0.0/0") + leaf(target, id)])
  );
}
