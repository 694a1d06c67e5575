/**
 * EC2's query API (version 2016-11-15), one function per call that the provider makes: form bodies with flattened lists, XML
 * answers. Names are the vendor's, checked against its service model.
 */
import { make as redact, value as reveal, type Redacted } from "effect/Redacted";
import type { ApiClient } from "../http/api-client.ts";
import { isResourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { formCaller, neededChild, neededList, neededText, parseTags, protocol, type FormCaller, type Params } from "./wire.ts";
import type { XmlNode } from "./xml.ts";

export interface Ec2Instance {
  readonly id: string;
  /** pending, running, stopping, stopped, shutting-down, terminated. */
  readonly state: string;
  /** Why it is in that state, "" when the vendor does not say. */
  readonly reason: string;
  /** Aether's spot instances are one-time requests: they can be terminated and not stopped. */
  readonly isSpot: boolean;
  readonly size: string;
  readonly zone: string;
  readonly privateIp: string;
  readonly publicIp: string;
  /** Unix milliseconds: when its first NIC was attached, which is at its creation; the launch time moves with each start. */
  readonly createdAt: number;
  readonly labels: Labels;
}

/** What RunInstances is asked for. `runParams` gives the wire names. `token` is its idempotency token. */
export interface RunInstance {
  readonly token: string;
  readonly size: string;
  readonly image: string;
  readonly subnet: string | null;
  readonly zone: string | null;
  readonly publicIp: boolean;
  readonly securityGroups: readonly string[];
  readonly sshKey: string | null;
  readonly placementGroup: string | null;
  readonly spot: boolean;
  /** An instance profile, by name or ARN. */
  readonly identity: string | null;
  /** The image decides when absent. */
  readonly rootDisk?: RootDisk | undefined;
  readonly name: string;
  readonly labels: Labels;
}

export interface RootDisk {
  /** The image's name for it. Under any other name, EC2 would add a second disk. */
  readonly device: string;
  readonly sizeGiB: number;
}

export interface Ec2Image {
  readonly id: string;
  /** ISO 8601. */
  readonly createdAt: string;
}

export interface Ec2Query {
  readonly labels?: Labels;
  readonly ids?: readonly string[];
  readonly states?: readonly string[];
}

export interface Ec2 {
  readonly client: ApiClient;
  /** All pages; fails rather than give a part. */
  readonly instances: (query: Ec2Query, signal: AbortSignal) => Promise<readonly Ec2Instance[]>;
  /** The same token twice answers with the same instance, also when that has ended. */
  readonly run: (request: RunInstance, userData: Redacted, signal: AbortSignal) => Promise<Ec2Instance>;
  readonly terminate: (id: string, signal: AbortSignal) => Promise<void>;
  readonly start: (id: string, signal: AbortSignal) => Promise<void>;
  readonly stop: (id: string, hard: boolean, signal: AbortSignal) => Promise<void>;
  readonly reboot: (id: string, signal: AbortSignal) => Promise<void>;
  readonly createTags: (id: string, labels: Labels, signal: AbortSignal) => Promise<void>;
  readonly deleteTags: (id: string, keys: readonly string[], signal: AbortSignal) => Promise<void>;
  /** Available images of that owner, whose names fit (`*` is anything), unordered. */
  readonly imagesOf: (owner: string, name: string, signal: AbortSignal) => Promise<readonly Ec2Image[]>;
  /** "x86_64", "arm64": what runs on machines of that size. */
  readonly architectures: (size: string, signal: AbortSignal) => Promise<readonly string[]>;
  /** Asks whether a create would be permitted. Throws Invalid with code DryRunOperation when it would. */
  readonly dryRun: (request: RunInstance, signal: AbortSignal) => Promise<void>;
}

export const ec2Version = "2016-11-15";
const pagesMax = 200;

export function makeEc2(client: ApiClient, pageSize: number): Ec2 {
  const call = formCaller(client, "ec2", ec2Version);
  const byId = (id: string): Params => [["InstanceId.1", id]];
  const done = async (answer: Promise<XmlNode>): Promise<void> => void (await answer);
  return {
    client,
    instances: (query, signal) => allInstances(call, query, pageSize, signal),
    run: async (request, userData, signal) => {
      const text = Buffer.from(reveal(userData)).toString("base64");
      const params: Params = [...runParams(request), ["UserData", text]];
      const answer = await call("RunInstances", request.name, params, signal, { confidential: [userData, redact(text)] });
      const [only] = answer.items("instancesSet");
      if (only === undefined) throw protocol("RunInstances", "the answer holds no instance");
      return parseInstance(only);
    },
    terminate: (id, signal) => done(call("TerminateInstances", id, byId(id), signal)),
    start: (id, signal) => done(call("StartInstances", id, byId(id), signal)),
    stop: (id, hard, signal) => {
      // By itself Force lets the guest shut down first, for minutes.
      const params: Params = hard
        ? [
            ["Force", "true"],
            ["SkipOsShutdown", "true"],
          ]
        : [];
      return done(call("StopInstances", id, [...byId(id), ...params], signal));
    },
    reboot: (id, signal) => done(call("RebootInstances", id, byId(id), signal, { idempotent: false })),
    createTags: (id, labels, signal) => done(call("CreateTags", id, [["ResourceId.1", id], ...tagParams("", labels)], signal)),
    deleteTags: (id, keys, signal) => {
      const tags: Params = keys.map((key, at) => [`Tag.${at + 1}.Key`, key] as const);
      return done(call("DeleteTags", id, [["ResourceId.1", id], ...tags], signal));
    },
    imagesOf: async (owner, name, signal) => {
      const filters = filterParams([
        ["name", [name]],
        ["state", ["available"]],
      ]);
      const answer = await call("DescribeImages", name, [["Owner.1", owner], ...filters], signal);
      return neededList(answer, "imagesSet").map((item) => ({
        id: neededText(item, "imageId"),
        createdAt: neededText(item, "creationDate"),
      }));
    },
    architectures: async (size, signal) => {
      const answer = await call("DescribeInstanceTypes", size, [["InstanceType.1", size]], signal);
      const [only] = neededList(answer, "instanceTypeSet");
      return only === undefined ? [] : parseArchitectures(only);
    },
    dryRun: (request, signal) => done(call("RunInstances", "(dry run)", [...runParams(request), ["DryRun", "true"]], signal)),
  };
}

export const tagParams = (prefix: string, labels: Labels): Params =>
  Object.entries(labels).flatMap(([key, value], at) => [
    [`${prefix}Tag.${at + 1}.Key`, key] as const,
    [`${prefix}Tag.${at + 1}.Value`, value] as const,
  ]);

export const filterParams = (filters: readonly (readonly [string, readonly string[]])[]): Params =>
  filters.flatMap(([name, values], at) => [
    [`Filter.${at + 1}.Name`, name] as const,
    ...values.map((value, nth) => [`Filter.${at + 1}.Value.${nth + 1}`, value] as const),
  ]);

function runParams(request: RunInstance): Params {
  const tags = { ...request.labels, Name: request.name };
  const optional = (name: string, value: string | null): Params => (value === null ? [] : [[name, value]]);
  return [
    ["ClientToken", request.token],
    ["ImageId", request.image],
    ["InstanceType", request.size],
    // One call for each node: of more than one it would be unclear which were made.
    ["MinCount", "1"],
    ["MaxCount", "1"],
    // The metadata service, which gives out the user data, then answers only requests with a session token (IMDSv2).
    ["MetadataOptions.HttpTokens", "required"],
    // With one hop, a container in a network of its own cannot get the credentials of the role that Aether has made.
    ...optional("MetadataOptions.HttpPutResponseHopLimit", isResourceName(request.identity ?? "") ? "1" : null),
    ...(request.rootDisk === undefined ? [] : diskParams(request.rootDisk)),
    ["NetworkInterface.1.DeviceIndex", "0"],
    ["NetworkInterface.1.AssociatePublicIpAddress", String(request.publicIp)],
    ["NetworkInterface.1.DeleteOnTermination", "true"],
    ...optional("NetworkInterface.1.SubnetId", request.subnet),
    ...request.securityGroups.map((group, at) => [`NetworkInterface.1.SecurityGroupId.${at + 1}`, group] as const),
    ...optional("KeyName", request.sshKey),
    ...optional("Placement.AvailabilityZone", request.zone),
    ...optional("Placement.GroupName", request.placementGroup),
    ...(request.identity === null ? [] : [identityParam(request.identity)]),
    // One-time: what the vendor takes back is terminated, and does not start again by itself.
    ...optional("InstanceMarketOptions.MarketType", request.spot ? "spot" : null),
    ["TagSpecification.1.ResourceType", "instance"],
    ...tagParams("TagSpecification.1.", tags),
    ["TagSpecification.2.ResourceType", "volume"],
    ...tagParams("TagSpecification.2.", tags),
  ];
}

export const parseArchitectures = (instanceType: XmlNode): readonly string[] =>
  neededList(neededChild(instanceType, "processorInfo"), "supportedArchitectures").map(({ text }) => text);

/** The disk holds the cluster's secrets. EC2 encrypts it with the account's default key, also if the image is not encrypted. */
const diskParams = ({ device, sizeGiB }: RootDisk): Params => [
  ["BlockDeviceMapping.1.DeviceName", device],
  ["BlockDeviceMapping.1.Ebs.VolumeSize", String(sizeGiB)],
  ["BlockDeviceMapping.1.Ebs.VolumeType", "gp3"],
  ["BlockDeviceMapping.1.Ebs.Encrypted", "true"],
  ["BlockDeviceMapping.1.Ebs.DeleteOnTermination", "true"],
];

const identityParam = (identity: string): readonly [string, string] => [
  identity.startsWith("arn:") ? "IamInstanceProfile.Arn" : "IamInstanceProfile.Name",
  identity,
];

async function allInstances(
  call: FormCaller,
  { labels = {}, ids = [], states = [] }: Ec2Query,
  pageSize: number,
  signal: AbortSignal,
): Promise<readonly Ec2Instance[]> {
  const filters = Object.entries(labels).map(([key, value]) => [`tag:${key}`, [value]] as const);
  const params: Params = [
    ...filterParams(states.length === 0 ? filters : [...filters, ["instance-state-name", states] as const]),
    ...ids.map((id, at) => [`InstanceId.${at + 1}`, id] as const),
    // The vendor refuses a page size beside ids.
    ...(ids.length > 0 ? [] : [["MaxResults", String(pageSize)] as const]),
  ];
  const found: Ec2Instance[] = [];
  let token = "";
  for (let pages = 1; ; pages += 1) {
    const page: Params = token === "" ? params : [...params, ["NextToken", token]];
    const answer = await call("DescribeInstances", ids.join(" "), page, signal);
    for (const reservation of neededList(answer, "reservationSet"))
      found.push(...neededList(reservation, "instancesSet").map(parseInstance));
    if (
      filters.length > 0 &&
      found.some((instance) => instance.state !== "terminated" && Object.keys(instance.labels).length === 0)
    )
      throw protocol("DescribeInstances", "an instance that was found by its tags has none");
    token = answer.childText("nextToken");
    if (token === "") return found;
    if (pages >= pagesMax) throw protocol("DescribeInstances", `more than ${pagesMax} pages`);
  }
}

function parseInstance(item: XmlNode): Ec2Instance {
  const id = item.childText("instanceId");
  const state = item.child("instanceState")?.childText("name") ?? "";
  const attachedAt = item.items("networkInterfaceSet")[0]?.child("attachment")?.childText("attachTime") ?? "";
  const createdAt = Date.parse(attachedAt === "" ? item.childText("launchTime") : attachedAt);
  if (!/^i-[0-9a-f]+$/.test(id) || state === "" || Number.isNaN(createdAt)) {
    throw protocol("read instance", "an instance without id, state or launch time");
  }
  return {
    id,
    state,
    reason: item.child("stateReason")?.childText("code") ?? "",
    isSpot: item.childText("instanceLifecycle") === "spot",
    size: item.childText("instanceType"),
    zone: item.child("placement")?.childText("availabilityZone") ?? "",
    privateIp: item.childText("privateIpAddress"),
    publicIp: item.childText("ipAddress"),
    createdAt,
    labels: parseTags(item),
  };
}
