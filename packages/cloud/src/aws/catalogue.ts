/** What EC2 offers in a region, and which networks an account has there. */
import type { ApiClient } from "../http/api-client.ts";
import { ec2Version, filterParams, parseArchitectures, type RootDisk } from "./ec2.ts";
import { formCaller, neededList, neededText, protocol, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";

export interface InstanceType {
  readonly name: string;
  readonly cpus: number;
  readonly memoryMb: number;
  /** "x86_64", "arm64". */
  readonly architectures: readonly string[];
  /** How many EBS volumes it takes, with its root disk. */
  readonly attachmentsMax: number;
  /** The old generations, whose volumes are no NVMe devices. */
  readonly isXen: boolean;
}

export interface Ami {
  readonly id: string;
  readonly architecture: string;
  /** ISO 8601; "" when it is not deprecated. */
  readonly deprecatedAt: string;
  /** Absent if the image does not start from an EBS volume. The size is 0 if EC2 does not tell it. */
  readonly rootDisk?: RootDisk | undefined;
}

export interface Subnet {
  readonly id: string;
  readonly vpc: string;
  readonly zone: string;
  /** NaN if EC2 does not tell. */
  readonly freeAddresses: number;
  /** "" for one without IPv4. */
  readonly prefix: string;
}

export interface SecurityGroup {
  readonly id: string;
  readonly vpc: string;
  readonly rules: readonly {
    /** "tcp", or "-1" for all. */
    readonly protocol: string;
    readonly from: number;
    readonly to: number;
    /** Lets in addresses, and not only members of a group. */
    readonly isForAddresses: boolean;
    /** The groups whose members it lets in. */
    readonly sourceGroups: readonly string[];
  }[];
}

export interface RouteTable {
  /** The subnets associated with it. The main table serves all other subnets of the VPC. */
  readonly subnets: readonly string[];
  readonly isMain: boolean;
  /** Where traffic to the internet goes: "igw-…", "nat-…" or another thing's id; "" when it goes nowhere. */
  readonly wayOut: string;
}

export interface Catalogue {
  /** The zones in which each of these sizes is offered; a size that is nowhere is left out. */
  readonly offerings: (sizes: readonly string[], signal: AbortSignal) => Promise<ReadonlyMap<string, readonly string[]>>;
  /** Sizes of the region whose names fit (`*` is anything), at most a page of them. */
  readonly sizesLike: (pattern: string, signal: AbortSignal) => Promise<readonly string[]>;
  /** The facts of these sizes. EC2 takes at most 100 names in one call. */
  readonly types: (sizes: readonly string[], signal: AbortSignal) => Promise<readonly InstanceType[]>;
  /** A machine image. It is asked for by its id, because only then does EC2 show a deprecated one. */
  readonly ami: (id: string, signal: AbortSignal) => Promise<Ami | null>;
  /** Unknown ids are left out. */
  readonly subnets: (ids: readonly string[], signal: AbortSignal) => Promise<readonly Subnet[]>;
  /** Unknown ids are left out. */
  readonly groups: (ids: readonly string[], signal: AbortSignal) => Promise<readonly SecurityGroup[]>;
  /** What instances get that name no group. */
  readonly defaultGroup: (vpc: string, signal: AbortSignal) => Promise<SecurityGroup | null>;
  readonly routeTables: (vpc: string, signal: AbortSignal) => Promise<readonly RouteTable[]>;
  /** The network of machines that name none; null when the account has none. */
  readonly defaultVpc: (signal: AbortSignal) => Promise<string | null>;
}

export function makeCatalogue(client: ApiClient): Catalogue {
  const call = formCaller(client, "ec2", ec2Version);
  const groupsBy = async (filters: Parameters<typeof filterParams>[0], signal: AbortSignal) =>
    neededList(await call("DescribeSecurityGroups", "", filterParams(filters), signal), "securityGroupInfo").map(
      parseSecurityGroup,
    );
  return {
    offerings: async (sizes, signal) => {
      const params: Params = [["LocationType", "availability-zone"], ...filterParams([["instance-type", sizes]])];
      const answer = await call("DescribeInstanceTypeOfferings", sizes.join(" "), params, signal);
      const zones = new Map<string, string[]>();
      for (const item of neededList(answer, "instanceTypeOfferingSet")) {
        const size = neededText(item, "instanceType");
        zones.set(size, [...(zones.get(size) ?? []), neededText(item, "location")].toSorted());
      }
      return zones;
    },
    sizesLike: async (pattern, signal) => {
      const params: Params = [["LocationType", "region"], ...filterParams([["instance-type", [pattern]]])];
      const answer = await call("DescribeInstanceTypeOfferings", pattern, params, signal);
      return neededList(answer, "instanceTypeOfferingSet").map((item) => neededText(item, "instanceType"));
    },
    types: async (sizes, signal) => {
      if (sizes.length === 0) return [];
      const params = sizes.map((size, at) => [`InstanceType.${at + 1}`, size] as const);
      return neededList(await call("DescribeInstanceTypes", sizes.join(" "), params, signal), "instanceTypeSet").map(
        parseInstanceType,
      );
    },
    ami: async (id, signal) => {
      const [found] = neededList(await call("DescribeImages", id, [["ImageId.1", id]], signal), "imagesSet");
      if (found === undefined) return null;
      return {
        id,
        architecture: found.childText("architecture"),
        deprecatedAt: found.childText("deprecationTime"),
        rootDisk: parseRootDisk(found),
      };
    },
    subnets: async (ids, signal) => {
      const answer = await call("DescribeSubnets", ids.join(" "), filterParams([["subnet-id", ids]]), signal);
      return neededList(answer, "subnetSet").map(parseSubnet);
    },
    groups: (ids, signal) => groupsBy([["group-id", ids]], signal),
    defaultGroup: async (vpc, signal) => {
      const filters = [["vpc-id", [vpc]] as const, ["group-name", ["default"]] as const];
      return (await groupsBy(filters, signal))[0] ?? null;
    },
    routeTables: async (vpc, signal) =>
      (await call("DescribeRouteTables", vpc, filterParams([["vpc-id", [vpc]]]), signal))
        .items("routeTableSet")
        .map(parseRouteTable),
    defaultVpc: async (signal) => {
      const answer = await call("DescribeAccountAttributes", "", [["AttributeName.1", "default-vpc"]], signal);
      const values = neededList(answer, "accountAttributeSet").flatMap((item) => neededList(item, "attributeValueSet"));
      return values.map((item) => neededText(item, "attributeValue")).find((value) => value.startsWith("vpc-")) ?? null;
    },
  };
}

/** What most types take. */
const usualAttachmentsMax = 27;

const parseInstanceType = (item: XmlNode): InstanceType => ({
  name: neededText(item, "instanceType"),
  cpus: Number(item.child("vCpuInfo")?.childText("defaultVCpus")),
  memoryMb: Number(item.child("memoryInfo")?.childText("sizeInMiB")),
  architectures: parseArchitectures(item),
  attachmentsMax: Number(item.child("ebsInfo")?.child("maximumEbsAttachments")?.text ?? usualAttachmentsMax),
  isXen: item.childText("hypervisor") === "xen",
});

function parseRootDisk(image: XmlNode): RootDisk | undefined {
  if (image.childText("rootDeviceType") === "instance-store") return undefined;
  const device = neededText(image, "rootDeviceName");
  const mapping = image.items("blockDeviceMapping").find((item) => item.childText("deviceName") === device);
  return { device, sizeGiB: Number(mapping?.child("ebs")?.childText("volumeSize") ?? 0) };
}

export function parseSubnet(item: XmlNode): Subnet {
  const id = item.childText("subnetId");
  const zone = item.childText("availabilityZone");
  const vpc = neededText(item, "vpcId");
  if (id === "" || zone === "") throw protocol("DescribeSubnets", "a subnet without id or zone");
  return {
    id,
    zone,
    vpc,
    prefix: item.childText("cidrBlock"),
    freeAddresses: Number(item.child("availableIpAddressCount")?.text),
  };
}

/** The fields that can name a route's target. Only one of them is set. */
const targets = ["gatewayId", "natGatewayId", "transitGatewayId", "instanceId", "networkInterfaceId", "vpcPeeringConnectionId"];

function parseRouteTable(item: XmlNode): RouteTable {
  const associations = item.items("associationSet");
  const route = item.items("routeSet").find((one) => one.childText("destinationCidrBlock") === "0.0.0.0/0");
  return {
    subnets: associations.map((one) => one.childText("subnetId")).filter((id) => id !== ""),
    isMain: associations.some((one) => one.childText("main") === "true"),
    wayOut: targets.map((name) => route?.childText(name) ?? "").find((id) => id !== "") ?? "",
  };
}

const parseSecurityGroup = (item: XmlNode): SecurityGroup => ({
  id: neededText(item, "groupId"),
  vpc: neededText(item, "vpcId"),
  rules: item.items("ipPermissions").map((rule) => ({
    protocol: rule.childText("ipProtocol"),
    from: Number(rule.childText("fromPort")),
    to: Number(rule.childText("toPort")),
    isForAddresses: ["ipRanges", "ipv6Ranges", "prefixListIds"].some((name) => rule.items(name).length > 0),
    sourceGroups: rule.items("groups").map((group) => group.childText("groupId")),
  })),
});
