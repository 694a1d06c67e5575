/** Chooses how each task is joined to the node's router, and joins it (docs/internals/network.md). */
import { portPolicyInView, type PortPolicy } from "@aether/core/internal/cluster/cluster/view-key";
import { sharedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkLink } from "@aether/core/internal/network/protocol/report";
import { migrationsInView } from "@aether/core/internal/migration/vm/view-key";
import { needsPeerAddress } from "@aether/core/internal/workloads/spec/peers";
import { asksForInterface } from "@aether/core/internal/workloads/spec/private-network";
import { privatePortsOf } from "@aether/core/internal/workloads/spec/private-ports";
import type { View } from "../../ports.ts";
import { unifiedPlaceOf } from "../../workloads/runtime/cgroups.ts";
import type { Runtimes } from "../../workloads/runtime/list.ts";
import { atOwnAddress, hasOwnInterface, isComposeService } from "../../workloads/runtime/own-interface.ts";
import type { NetworkJoin, NodeAssignment, Task } from "../../workloads/runtime/runtime.ts";
import { tapName } from "../../workloads/runtime/vlan.ts";
import type { AddressWait, TaskLinks } from "../../workloads/tasks/ports.ts";
import type { LazyNetwork } from "../lazy-network.ts";
import type { Attachment } from "../plan.ts";
import type { TaskIdentity } from "../ports.ts";
import { namespacePath, Programs } from "../programs.ts";
import { routerNamespace, taskNamespace } from "../router/names.ts";
import { GuestDhcp } from "./guest-dhcp.ts";
import { AddressHandover } from "./handover.ts";

export interface LinkOptions {
  readonly node: string;
  readonly dataDir: string;
  readonly network: Pick<LazyNetwork, "settings" | "hasRouter" | "attach" | "detach" | "addressOf" | "tunnels">;
  readonly runtimes: Pick<Runtimes, "of" | "launcher">;
  readonly view: () => View;
}

const noCgroup =
  "the private network knows a task without an interface by its cgroup, and this node has no cgroup v2; " +
  "write own_network = true, or boot the node with systemd.unified_cgroup_hierarchy=1";

/** Whether others call it or it calls others, or it is a tenant's, which must be kept from the blocked addresses. */
const takesPart = ({ template, tenant, scope }: Task): boolean =>
  template.ports.length > 0 || (template.uses ?? scope ?? tenant) !== null;

export class NodeLinks implements TaskLinks {
  readonly #options: LinkOptions;
  readonly #router: string;
  readonly #dhcp: GuestDhcp;
  /** By task, the address with which this process has joined its present run. */
  readonly #joined = new Map<string, string>();

  constructor(options: LinkOptions) {
    this.#options = options;
    this.#router = routerNamespace(options.dataDir);
    this.#dhcp = new GuestDhcp(this.#router, new Programs());
  }

  async findWait(task: Task): Promise<AddressWait | undefined> {
    const { network } = this.#options;
    const hasRouter = await network.hasRouter();
    if (hasRouter && this.#addressOf(task) !== undefined) return undefined;
    // Such a guest gets its address with the placement that the migration's commit makes.
    if (task.incoming !== undefined && this.#linkOf(task) === "host") return undefined;
    const mustHaveInterface = asksForInterface(task.template) || needsPeerAddress(task.template) || task.incoming !== undefined;
    const isEnforcing = network.settings?.mode === "enforcing";
    if (hasRouter) {
      const message = "it waits for its private address; see: aether network";
      return { message, isOptional: !isEnforcing && !mustHaveInterface };
    }
    if (!mustHaveInterface && !(isEnforcing && takesPart(task))) return undefined;
    return { message: "it waits for its node to join the private network; see: aether network", isOptional: false };
  }

  nodeTemplateOf(assignment: NodeAssignment, link = this.#linkOf(assignment)): Task["template"] {
    const { template } = assignment;
    const { privatePorts, allowFrom } = this.#policy();
    // The hosts of `allow_from` are outside the network, and can dial only the node.
    if (link === "host" || allowFrom.length > 0) return template;
    const hidden = privatePortsOf(template, privatePorts);
    return { ...template, ports: template.ports.filter((port) => !hidden.includes(port)) };
  }

  async renew(stored: Task): Promise<Task> {
    const { network: before, ...task } = stored;
    // Each run gets a new interface, since its link or its address may be another.
    if (before !== undefined) await this.release(stored);
    const address = (await this.#options.network.hasRouter()) ? this.#addressOf(task) : undefined;
    if (address === undefined) {
      const wait = await this.findWait(task);
      if (wait?.isOptional === false) throw new Error("it has lost its private address; see: aether network");
      return task;
    }
    const link = this.#linkOf(task);
    const namespace = namespacePath(taskNamespace(this.#router, task.id));
    return { ...task, network: { address, link, ...(link === "veth" && { namespace }) } };
  }

  async join(task: Task, how: NetworkJoin): Promise<void> {
    if (how.kind !== "host") return this.#joinInterface(task, how);
    const isEnforcing = this.#options.network.settings?.mode === "enforcing";
    const identity = identityOf(how);
    if (isEnforcing && "cgroups" in how && identity === undefined && takesPart(task)) throw new Error(noCgroup);
    // A cluster that only counts must start what it has started before. `review` tries again.
    await this.#joinHost(task, identity).catch((error: unknown) => {
      if (isEnforcing) throw error;
    });
  }

  async review(task: Task): Promise<Task | "needs-restart"> {
    const { network } = this.#options;
    if (network.settings === undefined) return hasOwnInterface(task) ? task : this.#leave(task);
    const address = (await network.hasRouter()) ? network.addressOf(task.id) : undefined;
    if (address === undefined) return task;
    if (hasOwnInterface(task) && address !== task.network?.address) return "needs-restart";
    if (task.network?.link === "veth") return task;
    if (task.network?.link === "tap") {
      // An earlier agent may have died before it moved the tap, and its DHCP server has ended with it.
      if (this.#joined.has(task.id)) await this.#serveDhcp(task);
      else await this.#joinInterface(task, { kind: "tap", name: tapName(task.id) });
      return task;
    }
    const adopted: Task = task.network?.address === address ? task : { ...task, network: { address, link: "host" } };
    if (this.#joined.get(task.id) !== address) await this.#joinHost(adopted, await this.#findIdentity(task));
    return adopted;
  }

  async forgetIdentity(task: Task): Promise<void> {
    this.#joined.delete(task.id);
    if (task.network?.link !== "host") return;
    const { network } = this.#options;
    await (network.addressOf(task.id) === undefined ? network.detach(task.id) : network.attach(this.#attachmentOf(task)));
  }

  async release(task: Task): Promise<void> {
    this.#joined.delete(task.id);
    if (task.network?.link === "tap") await this.#dhcp.remove(task);
    await this.#options.network.detach(task.id);
    // After a migration, from either end. Without conntrack(8) there was none, and a failure costs only those connections.
    await this.handoverOf(task)
      ?.untranslateConnections()
      .catch(() => undefined);
  }

  handoverOf({ network: own }: Task): AddressHandover | undefined {
    if (own?.link !== "tap") return undefined;
    const { node, network, view } = this.#options;
    const probePeers = async (names: readonly string[]) => {
      if (network.tunnels === undefined) throw new Error("this node is not in the private network");
      return network.tunnels.probePeers(names);
    };
    return new AddressHandover({
      node,
      address: own.address,
      router: new Programs().inNamespace(this.#router),
      view,
      probePeers,
    });
  }

  /** A guest keeps its link through a migration, since that is part of its hardware. */
  #linkOf({ template, tenant, vlan, incoming }: NodeAssignment): NetworkLink {
    if (incoming !== undefined) return incoming.machine.link ?? "host";
    if (template.container?.hostNetwork === true) return "host";
    const ownLink = template.kind === "vm" ? "tap" : "veth";
    if (asksForInterface(template) || needsPeerAddress(template)) return ownLink;
    if (this.#options.network.settings?.mode !== "enforcing") return "host";
    // The host's network has the node's own services. Only the operator's processes keep it, and those whose `user` an operator has named.
    if (template.kind === "process") return tenant !== null && template.user === undefined ? "veth" : "host";
    const hasFixedNetwork = template.vm?.engine === "firecracker" || Boolean(process.env["AETHER_VM_NETWORK"]);
    return vlan !== null || (template.kind === "vm" && hasFixedNetwork) ? "host" : ownLink;
  }

  #addressOf = (task: Task): string | undefined => this.#options.network.addressOf(task.id, this.#sourceOf(task));

  /** The placement whose address a guest brings along. */
  #sourceOf({ incoming }: Task): string | undefined {
    if (incoming?.machine.link !== "tap") return undefined;
    return migrationsInView.get(this.#options.view(), incoming.migration)?.source.placement;
  }

  #attachmentOf(task: Task): Attachment {
    const { id, workload, host, template, network } = task;
    const arrivesFrom = this.#sourceOf(task);
    // A task without an interface is not attached again when the cluster begins to enforce, so its ports count as they will then.
    const hidden = privatePortsOf(template, !hasOwnInterface(task) || this.#policy().privatePorts).map(({ name }) => name);
    const onNode = Object.entries(task.ports);
    return {
      placement: id,
      ...(arrivesFrom !== undefined && { arrivesFrom }),
      workload,
      link: network?.link ?? "host",
      host,
      internet: template.internet !== false,
      ...(template.cloudMetadata && { cloudMetadata: true }),
      declaredPorts: template.ports,
      ports: atOwnAddress(task).ports,
      published: Object.fromEntries(onNode.filter(([name]) => !hidden.includes(name))),
      ...(hasOwnInterface(task) && { allowed: Object.fromEntries(onNode.filter(([name]) => hidden.includes(name))) }),
    };
  }

  #policy(): PortPolicy {
    return portPolicyInView.entries(this.#options.view())[0]?.[1] ?? { privatePorts: false, allowFrom: [] };
  }

  async #joinInterface(task: Task, request: Exclude<NetworkJoin, { kind: "host" }>): Promise<void> {
    const resolver = isComposeService(task) ? { hasDockerResolver: true } : {};
    const { address } = await this.#options.network.attach(this.#attachmentOf(task), { ...request, ...resolver });
    if (request.kind === "tap") await this.#serveDhcp(task);
    this.#joined.set(task.id, address);
  }

  async #joinHost(task: Task, identity: TaskIdentity | undefined): Promise<void> {
    const { address } = await this.#options.network.attach({ ...this.#attachmentOf(task), ...(identity && { identity }) });
    this.#joined.set(task.id, address);
  }

  async #serveDhcp(task: Task): Promise<void> {
    const { network, runtimes } = this.#options;
    if (network.settings === undefined) throw new Error("the private network is off");
    await this.#dhcp.serve(task, runtimes.launcher.runFolder(task), sharedAddresses(network.settings.range).gateway);
  }

  async #findIdentity(task: Task): Promise<TaskIdentity | undefined> {
    const { runtimes } = this.#options;
    const source = await (await runtimes.of(task)).sourceAddressOf?.(task);
    return identityOf(source === undefined ? { kind: "host", ...runtimes.launcher.locate(task) } : { kind: "host", source });
  }

  async #leave(stored: Task): Promise<Task> {
    const { network, ...task } = stored;
    if (network === undefined) return stored;
    await this.release(stored);
    return task;
  }
}

function identityOf(how: Extract<NetworkJoin, { kind: "host" }>): TaskIdentity | undefined {
  if ("source" in how) return how.source === "" ? undefined : { source: how.source };
  const place = unifiedPlaceOf(how.cgroups);
  return place && { cgroup: place.path };
}
