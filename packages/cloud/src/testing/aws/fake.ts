/**
 * AWS in memory: EC2 with the habits that matter (a client token is replayed, also for what has ended; tags ride in the create; filters
 * lag, and a new id is not known at once; ended instances stay listed; pages; quotas, room, clocks), and beside it the other
 * services. Signatures are worked out a second time; every request and every answer is held against the vendor's service models.
 */
import type { HttpRequest, HttpResponse } from "../../http/transport.ts";
import type { VendorFake } from "../http-fake.ts";
import { noMachines, type Machines, type Traffic } from "../machines.ts";
import { FakeAcm } from "./fake-acm.ts";
import { account, describe, isIn, isType, subnetZone } from "./catalogue.ts";
import { FakeElb } from "./fake-elb.ts";
import { FakeMetadata } from "./fake-metadata.ts";
import { FakeSecrets } from "./fake-secrets.ts";
import { FakeSts } from "./fake-sts.ts";
import { AwsFront, type AwsCall } from "./front.ts";
import { leaf, pairs, Refused, set, valuesOf, type Form, type Xml } from "./xml-answer.ts";
import { bootBehindNat } from "../nat-machine.ts";
import { authorize } from "./authorization.ts";
import { FakeBalancers } from "./fake-balancers.ts";
import { FakeIam } from "./fake-iam.ts";
import { changeState, filteredValue, orderedDisk, privateIpOf, reservationXml, type FakeInstance } from "./fake-instance.ts";
import { defaultGroup, FakeSecurityGroups } from "./fake-security-groups.ts";
import { FakeVolumes } from "./fake-volumes.ts";

export interface FakeEc2Options {
  readonly now: () => number;
  readonly keys: { readonly accessKeyId: string; readonly secretAccessKey: string };
  readonly region: string;
  readonly bootMs: number;
  /** Why no instance comes up, the vendor's word; null: all do. */
  readonly bootFault: string | null;
  readonly stopMs: number;
  readonly terminateMs: number;
  /** How long tag filters do not show a new instance; half as long its id is not known. */
  readonly lagMs: number;
  readonly pageMax: number;
  readonly instancesMax: number;
  readonly room: number;
  /** Zones that have another room than the rest. */
  readonly roomIn: Readonly<Record<string, number>>;
  /** How far the vendor's clock is ahead of ours. */
  readonly aheadMs: number;
  readonly mayCreate: boolean;
  readonly hasDefaultVpc: boolean;
  readonly machines: Machines;
}

export const fakeDefaults = {
  keys: { accessKeyId: "AKIDFAKE0123456789AB", secretAccessKey: "fake+secret/0123456789abcdefghijklmnopqr" },
  region: "eu-central-1",
  bootMs: 4_000,
  bootFault: null,
  stopMs: 3_000,
  terminateMs: 4_000,
  lagMs: 2_000,
  pageMax: 2,
  instancesMax: 100,
  room: 100,
  roomIn: {},
  aheadMs: 0,
  mayCreate: true,
  hasDefaultVpc: true,
  machines: noMachines,
};

export class FakeEc2 implements VendorFake {
  readonly instances = new Map<string, FakeInstance>();
  /** Patterns of the actions that no caller may perform, such as "iam:*". */
  readonly deniedActions: string[] = [];
  readonly securityGroups: FakeSecurityGroups;
  readonly volumes: FakeVolumes;
  readonly balancers: FakeBalancers;
  readonly iam: FakeIam;
  readonly elb: FakeElb;
  readonly secrets: FakeSecrets;
  readonly acm: FakeAcm;
  readonly sts: FakeSts;
  readonly #front: AwsFront;
  readonly #options: FakeEc2Options;
  readonly #tokens = new Map<string, { readonly id: string; readonly params: string }>();

  constructor(options: Pick<FakeEc2Options, "now"> & Partial<FakeEc2Options>) {
    this.#options = { ...fakeDefaults, ...options };
    const { now, pageMax, region, keys, aheadMs, lagMs, machines } = this.#options;
    const arn = (service: string, resource: string): string => `arn:aws:${service}:${region}:${account}:${resource}`;
    const statusOf = (certificate: string) => this.acm.certificates.get(certificate)?.status;
    this.elb = new FakeElb({ now, arn, isRunning: (id) => this.isRunning(id), statusOf });
    const membersOf = (group: string) =>
      this.living()
        .filter((one) => one.securityGroups.includes(group))
        .map(privateIpOf);
    this.securityGroups = new FakeSecurityGroups({ now, lagMs, membersOf });
    const zoneOf = (id: string) => (this.isRunning(id) ? this.instances.get(id)?.zone : undefined);
    this.balancers = new FakeBalancers({ elb: this.elb, arn, region, zoneOf, reserveAddress: () => machines.reserveAddress?.() });
    this.volumes = new FakeVolumes({ now, pageMax, devices: machines.devices, instances: this.instances });
    this.iam = new FakeIam(now, 5 * lagMs);
    this.secrets = new FakeSecrets({ now, arn, pageMax });
    this.acm = new FakeAcm({ now, arn, pageMax, usersOf: (certificate) => this.elb.listeners.balancersUsing(certificate) });
    this.sts = new FakeSts({ now, account });
    this.#front = new AwsFront({ now, aheadMs, keys, region, sts: this.sts, answer: (call) => this.#answer(call) });
  }

  readonly handle = (request: HttpRequest): HttpResponse => {
    this.#pass();
    return this.#front.handle(request);
  };

  readonly refusal = (status: number, headers: Readonly<Record<string, string>>, request: HttpRequest): HttpResponse =>
    this.#front.refusal(status, headers, request);

  /** What does not fit the vendor's models. */
  get violations(): readonly string[] {
    return this.#front.violations;
  }

  /** "RunInstances", in the order they came. */
  get calls(): readonly string[] {
    return this.#front.calls;
  }

  living(): readonly FakeInstance[] {
    this.#pass();
    return [...this.instances.values()].filter(({ state }) => state !== "terminated");
  }

  traffic(): Traffic {
    const firewalls = this.living().map(
      ({ id, securityGroups }) => [id, [this.securityGroups.inboundRules(securityGroups)]] as const,
    );
    return { firewalls: new Map(firewalls), balancedPorts: this.balancers.balancedPorts() };
  }

  /** Everything that was made through the API and still exists. Root disks and public addresses end with their instances. */
  leftovers(): string[] {
    const instances = this.living().map(({ id }) => `instance ${id}`);
    return [
      ...instances,
      ...this.volumes.leftovers(),
      ...this.balancers.leftovers(),
      ...this.securityGroups.leftovers(),
      ...this.iam.leftovers(),
    ];
  }

  /** The metadata service as this instance sees it. */
  metadataOf(id: string): VendorFake {
    const metadata = new FakeMetadata(this.sts);
    const handle = (request: HttpRequest): HttpResponse => {
      metadata.role = this.instances.get(id)?.role ?? null;
      return metadata.handle(request);
    };
    return { handle, refusal: metadata.refusal };
  }

  /** Somebody terminates the instance in the vendor's console. */
  vanish(id: string): void {
    this.#ec2("TerminateInstances", new Map(), [["InstanceId.1", id]]);
  }

  isRunning(id: string): boolean {
    this.#pass();
    return this.instances.get(id)?.state === "running";
  }

  /** The guest switches itself off. */
  crash(id: string): void {
    const instance = this.#instance(id);
    this.#options.machines.stop(id, "hard");
    instance.state = "stopped";
    instance.reason = "Client.InstanceInitiatedShutdown";
    instance.next = [];
  }

  #answer(call: AwsCall): unknown {
    const { service, action, of, form, body, accessKeyId } = call;
    authorize(this, this.#options.region, call);
    switch (service) {
      case "ec2":
        if (action.includes("Volume")) return this.volumes.answer(action, of, form);
        return action.includes("SecurityGroup") ? this.securityGroups.answer(action, of, form) : this.#ec2(action, of, form);
      case "iam":
        return this.iam.answer(action, of, form);
      case "elbv2":
        return this.balancers.answer(action, of, form) ?? this.elb.answer(action, of, form);
      case "sts":
        return this.sts.answer(action, of, accessKeyId);
      case "secretsmanager":
        return this.secrets.answer(action, body);
      case "acm":
        return this.acm.answer(action, body);
    }
  }

  #ec2(action: string, of: ReadonlyMap<string, string>, own: Form): Xml {
    const ids = own.filter(([key]) => /^(InstanceId|ResourceId)\.\d+$/.test(key)).map(([, value]) => value);
    const { now, stopMs, terminateMs, machines } = this.#options;
    const change = (name: string, to: (instance: FakeInstance) => void): Xml =>
      set(
        name,
        ids.map((id) => changeState(this.#instance(id), to)),
      );
    const soon = (ms: number, state: string, reason: string) => [{ at: now() + ms, state, reason }];
    switch (action) {
      case "RunInstances":
        return this.#run(of, own);
      case "DescribeInstances":
        return this.#describe(of, own, ids);
      case "TerminateInstances":
        return change("instancesSet", (instance) => {
          if (instance.state === "terminated" || instance.state === "shutting-down") return;
          this.volumes.releaseAllOf(instance.id);
          machines.destroy(instance.id);
          instance.state = "shutting-down";
          instance.next = soon(terminateMs, "terminated", "Client.UserInitiatedShutdown");
        });
      case "StartInstances":
        return change("instancesSet", (instance) => {
          if (instance.state === "running" || instance.state === "pending") return;
          if (instance.state !== "stopped")
            throw new Refused(400, "IncorrectInstanceState", `${instance.id} is ${instance.state}`);
          machines.start(instance.id);
          instance.state = "pending";
          instance.next = soon(stopMs, "running", "");
        });
      case "StopInstances":
        return change("instancesSet", (instance) => {
          if (instance.isSpot)
            throw new Refused(400, "UnsupportedOperation", `you can't stop the Spot Instance '${instance.id}'`);
          if (instance.state === "stopped" || instance.state === "stopping") return;
          if (instance.state !== "running")
            throw new Refused(400, "IncorrectInstanceState", `${instance.id} is ${instance.state}`);
          // Force alone lets the guest shut down first.
          machines.stop(instance.id, of.get("SkipOsShutdown") === "true" ? "hard" : "graceful");
          instance.state = "stopping";
          instance.next = soon(stopMs, "stopped", "Client.UserInitiatedShutdown");
        });
      case "RebootInstances":
        for (const id of ids) {
          machines.stop(this.#instance(id).id, "graceful");
          machines.start(id);
        }
        return leaf("return", "true");
      case "CreateTags":
        for (const id of ids)
          Object.assign((id.startsWith("vol-") ? this.volumes.get(id) : this.#instance(id)).tags, pairs(own, "Tag."));
        return leaf("return", "true");
      case "DeleteTags": {
        const gone = own.filter(([key]) => /^Tag\.\d+\.Key$/.test(key)).map(([, value]) => value);
        for (const id of ids) {
          const instance = this.#instance(id);
          instance.tags = Object.fromEntries(Object.entries(instance.tags).filter(([key]) => !gone.includes(key)));
        }
        return leaf("return", "true");
      }
      default: {
        const described = describe(action, own, this.#options);
        if (described === null) throw new Refused(400, "InvalidAction", `the action ${action} is not valid`);
        return described;
      }
    }
  }

  #run(of: ReadonlyMap<string, string>, own: Form): Xml {
    const { mayCreate, room, roomIn, instancesMax, now, bootMs, bootFault } = this.#options;
    if (!mayCreate) throw new Refused(403, "UnauthorizedOperation", "you are not authorized to perform this operation");
    const size = of.get("InstanceType") ?? "";
    // Vendors do quote what they refuse.
    const quoted = `${of.get("UserData") ?? ""} (${Buffer.from(of.get("UserData") ?? "", "base64").toString()})`;
    if (!isType(size)) throw new Refused(400, "InvalidParameterValue", `invalid InstanceType '${size}' with user data ${quoted}`);
    const disk = orderedDisk(of);
    const groups = valuesOf(own, "NetworkInterface.1.SecurityGroupId");
    for (const group of groups) this.securityGroups.get(group);
    if (of.get("DryRun") === "true")
      throw new Refused(412, "DryRunOperation", "request would have succeeded, but DryRun flag is set");
    const profile = of.get("IamInstanceProfile.Name");
    const role = profile === undefined ? null : this.iam.roleAtLaunch(profile);
    const token = of.get("ClientToken") ?? "";
    const params = JSON.stringify(own.toSorted(([a], [b]) => (a < b ? -1 : 1)));
    const earlier = this.#tokens.get(token);
    if (earlier !== undefined) {
      if (earlier.params !== params)
        throw new Refused(400, "IdempotentParameterMismatch", "the token was used with other parameters");
      const before = this.#instance(earlier.id);
      if (before.state === "terminated") {
        const words = "the client token you have provided is associated with a terminated instance";
        throw new Refused(400, "IdempotentInstanceTerminated", words);
      }
      return reservationXml(before);
    }
    const living = this.living().length;
    if (living >= instancesMax)
      throw new Refused(400, "VcpuLimitExceeded", "you have requested more vCPU capacity than your limit");
    const zone = this.#zoneOf(of);
    if (!isIn(size, zone))
      throw new Refused(400, "Unsupported", `your requested instance type (${size}) is not supported in ${zone}`);
    const isFull = this.living().filter((one) => one.zone === zone).length >= (roomIn[zone] ?? room);
    if (living >= room || isFull)
      throw new Refused(500, "InsufficientInstanceCapacity", "we currently do not have sufficient capacity");
    const userData = Buffer.from(of.get("UserData") ?? "", "base64").toString();
    if (Buffer.byteLength(userData) > 16 * 1024)
      throw new Refused(400, "InvalidParameterValue", `user data is too long: ${userData}`);
    const id = `i-${(this.instances.size + 0x1000).toString(16).padStart(17, "0")}`;
    const publicIp = of.get("NetworkInterface.1.AssociatePublicIpAddress") === "true";
    const instance: FakeInstance = {
      id,
      token,
      size,
      image: of.get("ImageId") ?? "",
      zone,
      createdAt: now(),
      userData,
      publicIp,
      disk,
      role,
      securityGroups: groups.length === 0 ? [defaultGroup] : groups,
      isSpot: of.get("InstanceMarketOptions.MarketType") === "spot",
      addresses: bootBehindNat(this.#options.machines, { id, name: "", userData, diskGiB: disk.sizeGiB }, publicIp),
      tags: pairs(own, "TagSpecification.1.Tag."),
      state: "pending",
      reason: "",
      next: [{ at: now() + bootMs, state: bootFault === null ? "running" : "terminated", reason: bootFault ?? "" }],
    };
    this.instances.set(instance.id, instance);
    this.#tokens.set(token, { id: instance.id, params });
    return reservationXml(instance);
  }

  /** A subnet lies in one zone; naming another beside it is a contradiction. */
  #zoneOf(of: ReadonlyMap<string, string>): string {
    const asked = of.get("Placement.AvailabilityZone");
    const subnet = of.get("NetworkInterface.1.SubnetId");
    const implied = subnet === undefined ? undefined : subnetZone(subnet, this.#options.region);
    if (asked !== undefined && implied !== undefined && asked !== implied) {
      throw new Refused(400, "InvalidParameterValue", `the zone ${asked} does not match that of subnet ${subnet}`);
    }
    return asked ?? implied ?? `${this.#options.region}a`;
  }

  #describe(of: ReadonlyMap<string, string>, own: Form, ids: readonly string[]): Xml {
    const { now, lagMs, pageMax } = this.#options;
    const age = (instance: FakeInstance): number => now() - instance.createdAt;
    if (ids.length > 0) {
      if (of.has("MaxResults"))
        throw new Refused(400, "InvalidParameterCombination", "MaxResults may not be used with instance ids");
      const found = ids.map((id) => this.#instance(id));
      const fresh = found.find((instance) => age(instance) < lagMs / 2);
      if (fresh !== undefined)
        throw new Refused(400, "InvalidInstanceID.NotFound", `the instance ID '${fresh.id}' does not exist`);
      return set(
        "reservationSet",
        found.map((instance) => reservationXml(instance)),
      );
    }
    const filters = own.flatMap(([key, name]) => {
      const nth = /^Filter\.(\d+)\.Name$/.exec(key)?.[1];
      return nth === undefined
        ? []
        : [{ name, values: own.filter(([one]) => one.startsWith(`Filter.${nth}.Value.`)).map(([, value]) => value) }];
    });
    const chosen = [...this.instances.values()].filter(
      (instance) => age(instance) >= lagMs && filters.every(({ name, values }) => values.includes(filteredValue(instance, name))),
    );
    const from = Number(of.get("NextToken") ?? 0);
    const size = Math.min(Number(of.get("MaxResults") ?? 1000), pageMax);
    const page = chosen.slice(from, from + size).map((instance) => reservationXml(instance));
    return set("reservationSet", page) + (from + size < chosen.length ? leaf("nextToken", from + size) : "");
  }

  #instance(id: string): FakeInstance {
    const instance = this.instances.get(id);
    if (instance === undefined) throw new Refused(400, "InvalidInstanceID.NotFound", `the instance ID '${id}' does not exist`);
    return instance;
  }

  /** Lets happen what is due. */
  #pass(): void {
    const now = this.#options.now();
    this.volumes.pass();
    for (const instance of this.instances.values()) {
      for (let [next] = instance.next; next !== undefined && next.at <= now; [next] = instance.next) {
        instance.next.shift();
        instance.state = next.state;
        instance.reason = next.reason;
      }
    }
  }
}
