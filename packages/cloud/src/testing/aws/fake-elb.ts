/** Target groups in memory: members drain by themselves, and the dead stay members. */
import { FakeListeners, type FakeListener } from "./fake-listeners.ts";
import { leaf, members, Refused, tag, valuesOf, type Form, type Tags, type Xml } from "./xml-answer.ts";

export interface FakeTargetGroup {
  readonly arn: string;
  readonly name: string;
  readonly kind: string;
  readonly port: number;
  readonly isMadeByApi: boolean;
  tags: Tags;
  drainSeconds: number;
  /** The ARN of the load balancer that leads to it. */
  balancer?: string;
  /** By id: since when it is a member, and until when it drains. */
  readonly targets: Map<string, { readonly since: number; leavesAt: number | null }>;
}

export interface FakeElbParts {
  readonly now: () => number;
  readonly arn: (service: string, resource: string) => string;
  readonly isRunning: (id: string) => boolean;
  readonly statusOf?: (certificate: string) => string | undefined;
}

/** So long a new member is not evaluated. */
const initialMs = 2_000;

export class FakeElb {
  readonly groups = new Map<string, FakeTargetGroup>();
  /** Instances that answer no health check. */
  readonly sick = new Set<string>();
  readonly listeners = new FakeListeners((certificate) => this.#parts.statusOf?.(certificate));
  readonly #parts: FakeElbParts;
  #lastNumber = 0x4fff;

  constructor(parts: FakeElbParts) {
    this.#parts = parts;
  }

  addGroup(name: string, kind = "instance"): FakeTargetGroup {
    this.#lastNumber += 1;
    const hex = this.#lastNumber.toString(16).padStart(16, "0");
    const arn = this.#parts.arn("elasticloadbalancing", `targetgroup/${name}/${hex}`);
    const group: FakeTargetGroup = {
      arn,
      name,
      kind,
      port: 7600,
      isMadeByApi: false,
      tags: {},
      drainSeconds: 300,
      targets: new Map(),
    };
    this.groups.set(arn, group);
    return group;
  }

  addListener(group: FakeTargetGroup, protocol: FakeListener["protocol"]): FakeListener {
    group.balancer ??= this.#parts.arn("elasticloadbalancing", `loadbalancer/app/${group.name}/50dc6c495c0c9188`);
    return this.listeners.add(group.balancer, protocol);
  }

  /** The content of an action's result. */
  answer(action: string, of: ReadonlyMap<string, string>, form: Form): Xml {
    if (action === "DescribeTargetGroups") return this.#describe(form);
    if (action.includes("Listener")) return this.listeners.answer(action, of);
    const group = this.#group(of.get("TargetGroupArn") ?? "");
    const ids = form.flatMap(([key, value]) => (/^Targets\.member\.\d+\.Id$/.test(key) ? [value] : []));
    switch (action) {
      case "DescribeTargetHealth":
        return members("TargetHealthDescriptions", this.#health(group, ids));
      case "RegisterTargets":
        this.#register(group, ids);
        return "";
      case "DeregisterTargets":
        for (const id of ids) this.#leave(group, id);
        return "";
      default:
        throw new Refused(400, "InvalidAction", `the action ${action} is not valid`);
    }
  }

  #describe(form: Form): Xml {
    const names = valuesOf(form, "Names\\.member");
    const arns = valuesOf(form, "TargetGroupArns\\.member");
    const found = [...this.groups.values()].filter(
      ({ name, arn }) => names.length + arns.length === 0 || names.includes(name) || arns.includes(arn),
    );
    if (found.length < names.length + arns.length) {
      throw new Refused(400, "TargetGroupNotFound", "one or more target groups not found");
    }
    return members(
      "TargetGroups",
      found.map(({ arn, name, kind, port, balancer }) =>
        [
          leaf("TargetGroupArn", arn),
          leaf("TargetGroupName", name),
          leaf("Protocol", "TCP"),
          leaf("Port", port),
          leaf("TargetType", kind),
          members("LoadBalancerArns", balancer === undefined ? [] : [balancer]),
        ].join(""),
      ),
    );
  }

  #group(arn: string): FakeTargetGroup {
    const group = this.groups.get(arn);
    if (group === undefined) throw new Refused(400, "TargetGroupNotFound", "one or more target groups not found");
    return group;
  }

  #register(group: FakeTargetGroup, ids: readonly string[]): void {
    const dead = ids.filter((id) => !this.#parts.isRunning(id));
    if (dead.length > 0) {
      throw new Refused(400, "InvalidTarget", `the following targets are not in a running state: '${dead.join("', '")}'`);
    }
    for (const id of ids) {
      const known = group.targets.get(id);
      if (known === undefined) group.targets.set(id, { since: this.#parts.now(), leavesAt: null });
      else known.leavesAt = null;
    }
  }

  #leave(group: FakeTargetGroup, id: string): void {
    const target = group.targets.get(id);
    if (target === undefined) return;
    if (!this.#parts.isRunning(id)) group.targets.delete(id);
    else target.leavesAt ??= this.#parts.now() + group.drainSeconds * 1000;
  }

  /** What the health check finds of a target that was registered `ageMs` ago. */
  #checkedState(id: string, ageMs: number): string {
    if (this.sick.has(id)) return "unhealthy";
    if (ageMs < initialMs) return "initial";
    return this.#parts.isRunning(id) ? "healthy" : "unused";
  }

  #health(group: FakeTargetGroup, ids: readonly string[]): readonly Xml[] {
    const now = this.#parts.now();
    for (const [id, { leavesAt }] of group.targets) if (leavesAt !== null && leavesAt <= now) group.targets.delete(id);
    const shown = [...group.targets].filter(([id]) => ids.length === 0 || ids.includes(id));
    return shown.map(([id, { since, leavesAt }]) => {
      const state = leavesAt === null ? this.#checkedState(id, now - since) : "draining";
      return tag("Target", leaf("Id", id) + leaf("Port", group.port)) + tag("TargetHealth", leaf("State", state));
    });
  }
}
