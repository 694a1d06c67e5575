/** Network Load Balancers in memory, with their listeners, and the target groups that are made through the API. */
import type { BalancedPort } from "../machines.ts";
import { subnetZone } from "./catalogue.ts";
import type { FakeElb, FakeElbParts, FakeTargetGroup } from "./fake-elb.ts";
import {
  leaf,
  members,
  onePerPage,
  pairs,
  Refused,
  tag,
  tagMembers,
  valuesOf,
  type Form,
  type Tags,
  type Xml,
} from "./xml-answer.ts";

export interface FakeBalancer {
  readonly arn: string;
  readonly name: string;
  readonly address: string;
  readonly listeners: Map<number, FakeTargetGroup>;
  tags: Tags;
  subnets: readonly string[];
  isCrossZone: boolean;
}

interface Parts extends Pick<FakeElbParts, "arn"> {
  readonly elb: FakeElb;
  readonly region: string;
  readonly zoneOf: (instance: string) => string | undefined;
  /** The lab has no name server for the vendor's domain, so a balancer's DNS name is an address there. */
  readonly reserveAddress: () => string | undefined;
}

type Fields = ReadonlyMap<string, string>;

export class FakeBalancers {
  readonly all = new Map<string, FakeBalancer>();
  readonly #parts: Parts;
  #count = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Null for a call that concerns the targets of a group, or a balancer that the account had before. */
  answer(action: string, of: Fields, form: Form): Xml | null {
    switch (action) {
      case "CreateLoadBalancer":
        return members("LoadBalancers", [this.#xml(this.#create(of, form))]);
      case "DescribeLoadBalancers":
        return onePerPage(
          "LoadBalancers",
          [...this.all.values()].map((balancer) => this.#xml(balancer)),
          of,
        );
      case "DescribeTags":
        return members(
          "TagDescriptions",
          valuesOf(form, "ResourceArns.member").map((arn) => this.#tagsXml(arn)),
        );
      case "CreateTargetGroup":
        return members("TargetGroups", [leaf("TargetGroupArn", this.#createGroup(of, form).arn)]);
      case "DeleteTargetGroup":
        return this.#deleteGroup(of.get("TargetGroupArn") ?? "");
      case "DeleteListener":
        return this.#deleteListener(of.get("ListenerArn") ?? "");
      case "DeleteLoadBalancer":
        return this.#delete(of.get("LoadBalancerArn") ?? "");
      default: {
        const balancer = this.all.get(of.get("LoadBalancerArn") ?? "");
        return balancer === undefined ? null : this.#answerFor(balancer, action, of, form);
      }
    }
  }

  /** A target in a zone where the balancer has no subnet gets nothing. */
  balancedPorts(): readonly BalancedPort[] {
    const { region, zoneOf } = this.#parts;
    return [...this.all.values()].flatMap(({ address, listeners, subnets }) =>
      [...listeners].map(([port, group]) => {
        const staying = [...group.targets].filter(([, { leavesAt }]) => leavesAt === null).map(([id]) => id);
        const targets = staying.filter((id) => subnets.some((subnet) => subnetZone(subnet, region) === zoneOf(id)));
        return { address, port, targets, targetPort: group.port, keepsDestination: false };
      }),
    );
  }

  leftovers(): string[] {
    const groups = [...this.#parts.elb.groups.values()].filter(({ isMadeByApi }) => isMadeByApi);
    return [
      ...[...this.all.values()].map(({ name }) => `load balancer ${name}`),
      ...groups.map(({ name }) => `target group ${name}`),
    ];
  }

  #answerFor(balancer: FakeBalancer, action: string, of: Fields, form: Form): Xml | null {
    switch (action) {
      case "DescribeListeners": {
        const rows = [...balancer.listeners.keys()].map(
          (port) => leaf("ListenerArn", listenerArn(balancer, port)) + leaf("Port", port) + leaf("Protocol", "TCP"),
        );
        return onePerPage("Listeners", rows, of);
      }
      case "CreateListener": {
        const port = Number(of.get("Port"));
        const group = this.#parts.elb.groups.get(of.get("DefaultActions.member.1.TargetGroupArn") ?? "");
        if (group === undefined) throw new Refused(400, "TargetGroupNotFound", "one or more target groups not found");
        if (balancer.listeners.has(port) && balancer.listeners.get(port) !== group)
          throw new Refused(400, "DuplicateListener", "the port has a listener");
        if (!balancer.listeners.has(port) && balancer.listeners.size >= 50)
          throw new Refused(400, "TooManyListeners", "a load balancer has at most 50 listeners");
        balancer.listeners.set(port, group);
        group.balancer = balancer.arn;
        return "";
      }
      case "ModifyLoadBalancerAttributes":
        balancer.isCrossZone = pairs(form, "Attributes.")["load_balancing.cross_zone.enabled"] === "true";
        return "";
      case "SetSubnets":
        balancer.subnets = this.#checkedSubnets(form);
        return "";
      default:
        return null;
    }
  }

  /** A repeated create answers with the first one's result, whoever has made that. */
  #create(of: Fields, form: Form): FakeBalancer {
    const name = checkedName(of);
    const known = [...this.all.values()].find((balancer) => balancer.name === name);
    if (known !== undefined) return known;
    this.#count += 1;
    const arn = this.#parts.arn("elasticloadbalancing", `loadbalancer/net/${name}/${this.#count}`);
    const subnets = this.#checkedSubnets(form);
    const address = this.#parts.reserveAddress() ?? `${name}-${this.#count}.elb.example`;
    const balancer: FakeBalancer = {
      arn,
      name,
      address,
      subnets,
      tags: pairs(form, "Tags."),
      listeners: new Map(),
      isCrossZone: false,
    };
    this.all.set(arn, balancer);
    return balancer;
  }

  #createGroup(of: Fields, form: Form): FakeTargetGroup {
    const { elb } = this.#parts;
    const name = checkedName(of);
    const known = [...elb.groups.values()].find((group) => group.name === name);
    return (
      known ?? Object.assign(elb.addGroup(name), { port: Number(of.get("Port")), tags: pairs(form, "Tags."), isMadeByApi: true })
    );
  }

  #checkedSubnets(form: Form): readonly string[] {
    const subnets = valuesOf(form, "Subnets.member");
    const zones = new Set(subnets.map((subnet) => subnetZone(subnet, this.#parts.region)));
    if (zones.size > 0 && zones.size === subnets.length) return subnets;
    throw new Refused(400, "InvalidConfigurationRequest", "a load balancer takes one subnet in each of its zones");
  }

  #delete(arn: string): Xml {
    for (const group of this.all.get(arn)?.listeners.values() ?? []) delete group.balancer;
    this.all.delete(arn);
    return "";
  }

  #deleteGroup(arn: string): Xml {
    const { groups } = this.#parts.elb;
    if (groups.get(arn)?.balancer !== undefined)
      throw new Refused(400, "ResourceInUse", "the target group is in use by a listener");
    groups.delete(arn);
    return "";
  }

  #deleteListener(arn: string): Xml {
    for (const balancer of this.all.values()) {
      for (const [port, group] of balancer.listeners) {
        if (listenerArn(balancer, port) !== arn) continue;
        balancer.listeners.delete(port);
        delete group.balancer;
        return "";
      }
    }
    throw new Refused(400, "ListenerNotFound", "one or more listeners not found");
  }

  #tagsXml(arn: string): Xml {
    const found = this.all.get(arn) ?? this.#parts.elb.groups.get(arn);
    if (found === undefined) throw new Refused(400, "LoadBalancerNotFound", `${arn} not found`);
    return leaf("ResourceArn", arn) + tagMembers(found.tags);
  }

  #xml({ arn, name, address, subnets }: FakeBalancer): Xml {
    const zones = subnets.map((subnet) => leaf("ZoneName", subnetZone(subnet, this.#parts.region)) + leaf("SubnetId", subnet));
    return (
      leaf("LoadBalancerArn", arn) +
      leaf("LoadBalancerName", name) +
      leaf("DNSName", address) +
      tag("State", leaf("Code", "active")) +
      members("AvailabilityZones", zones)
    );
  }
}

const listenerArn = ({ arn }: FakeBalancer, port: number): string => `${arn.replace(":loadbalancer/", ":listener/")}/${port}`;

function checkedName(of: Fields): string {
  const name = of.get("Name") ?? "";
  if (/^(?!-|internal-)[A-Za-z0-9-]{0,31}[A-Za-z0-9]$/.test(name)) return name;
  throw new Refused(400, "ValidationError", `the name '${name}' is not valid`);
}
