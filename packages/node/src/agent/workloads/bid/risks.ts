/** What a node could run, and refuses unless an operator has accepted the risk with a label: docs/internals/workloads.md. */
import { realpath, stat } from "node:fs/promises";
import type { BidRequest } from "@aether/core/internal/workloads/bid/protocol";
import { isOnCloudDisk } from "@aether/core/internal/workloads/spec/drivers";
import { parseStorageKey } from "@aether/core/internal/workloads/spec/storage";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import { listNeeds } from "@aether/core/internal/workloads/spec/needs";
import { isHostNeed, isOpenLabel, openLabel } from "@aether/core/internal/identity/admin/host-access";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { lackOfFilter } from "../../delivery/dns/tenant-filter.ts";
import { resolveAccount, whyCannotSwitchUser } from "../runtime/account.ts";
import { tenantUids } from "../runtime/confinement.ts";
import { lackOfPortFilter } from "../runtime/port-filter.ts";
import { failureMessage, runTool } from "../runtime/tool.ts";

type Lacks = Readonly<Record<string, string>>;

export interface RiskPorts {
  readonly node: string;
  /** The state folder of the member on this machine, if this is its agent. */
  readonly memberFolder?: string | undefined;
  readonly labels: () => Readonly<Record<string, string>>;
  /** Of the agent's view, for the signers. */
  readonly things?: () => Readonly<Record<string, unknown>>;
}

const labels = { tenants: "allow-unconfined-tenants", member: openLabel } as const;
/** Mounts that would expose a member's memory, disk or join file. Folders inside /dev hold no disks, and are allowed. */
const foldersOfMember = ["/proc", "/dev", "/etc/aether"];

export class Risks {
  readonly #ports: RiskPorts;

  constructor(ports: RiskPorts) {
    this.#ports = ports;
  }

  get allowsUnconfined(): boolean {
    return this.#ports.labels()[labels.tenants] === "yes";
  }

  /** The lacks of a bid, from those that the probes have found. Labels count at once, so nothing here is remembered. */
  async lacks(requests: readonly Pick<BidRequest, "needs">[], probed: Lacks): Promise<Lacks> {
    const lacks = Object.entries(probed).flatMap(([need, why]): [string, string][] => {
      if (!need.startsWith("isolation:")) return [[need, why]];
      return this.allowsUnconfined ? [] : [[need, this.#refusal(`it cannot keep tenants apart: ${why}`, labels.tenants)]];
    });
    // Only a process runs as the named user. In other requests that user is just a volume's owner.
    const asked = requests.flatMap(({ needs }) => needs.filter((need) => needs.includes("process") || !need.startsWith("user:")));
    for (const need of new Set(asked)) {
      // Skip needs that are unmet or still being probed: resolving such a folder may hang.
      const why = Object.hasOwn(probed, need) ? null : await this.#wayToMember(need);
      if (why !== null) lacks.push([need, this.#refusal(`${why} could read its member's cluster secret`, labels.member)]);
    }
    return Object.fromEntries(lacks);
  }

  /** The same when the placement arrives: a bid does not wait for a slow probe, and a label may have gone since. */
  async findRefusal({ template, isolation = [] }: Assignment, lackOf: (need: string) => Promise<string | null>) {
    const probed: Record<string, string> = {};
    for (const need of isolation) await lackOf(need).then((why) => why !== null && (probed[need] = why));
    return Object.values(await this.lacks([{ needs: listNeeds(template, undefined, []) }], probed))[0] ?? null;
  }

  /** How meeting this need could give a workload the secrets of the member on this machine, as the subject of a sentence; or null. */
  async #wayToMember(need: string): Promise<string | null> {
    const { memberFolder } = this.#ports;
    const [, kind, what = ""] = /^(user|folder|driver|device|capability|host-access):(.*)$/s.exec(need) ?? [];
    if (memberFolder === undefined || kind === undefined || isOpenLabel(this.#ports.labels())) return null;
    // No list of harmless ones could be complete: a device may be a link to a disk, and kernels add to what a capability allows.
    if (kind === "device" || kind === "capability") return `the ${kind} ${what}`;
    if (kind === "host-access") return `the host access ${what}`;
    // The leader chooses the location of a volume on a cloud disk.
    if (kind === "driver" && isOnCloudDisk(parseStorageKey(what).driver)) return null;
    if (trustInView(this.#ports.things?.() ?? {}).policy !== null && isHostNeed(need))
      return `with signers, any ${describeHostNeed(kind)}`;
    if (kind === "driver") return null;
    if (kind === "folder") {
      const [mounted = "", ...guarded] = await Promise.all([what, memberFolder, ...foldersOfMember].map(resolved));
      const isWay = (path: string): boolean => path.startsWith(mounted) || (path !== "/dev/" && mounted.startsWith(path));
      return guarded.some(isWay) ? "such a mount" : null;
    }
    // A user that cannot be looked up is a lack of its own.
    const [account, owner] = await Promise.all([resolveAccount(what).catch(() => null), stat(memberFolder).catch(() => null)]);
    return account !== null && [0, owner?.uid].includes(account?.uid ?? process.getuid?.()) ? `the user ${what}` : null;
  }

  #refusal(why: string, label: string): string {
    return `${why}; to accept that: aether node label ${this.#ports.node} ${label}=yes`;
  }
}

/** Why this node cannot keep a tenant's "process" or "qemu" from other tenants, or null. */
export async function lackOfIsolation(runtime: string): Promise<string | null> {
  if (runtime === "qemu" && process.env["AETHER_VM_NETWORK"] === "isolated") return null;
  if (process.getuid?.() !== 0) return "its agent does not run as root";
  const probes =
    runtime === "qemu"
      ? [failureMessage(runTool("setpriv", ["--version"]))]
      : [whyCannotSwitchUser({ name: null, uid: tenantUids.from, gid: tenantUids.from }), lackOfPortFilter()];
  // Cut it short, to leave room for the remedy that `#refusal` appends.
  return (await Promise.all([lackOfFilter(), ...probes])).find((lack) => lack !== null)?.slice(0, 100) ?? null;
}

/** With a slash at its end. */
const resolved = async (path: string): Promise<string> => (await realpath(path).catch(() => path)).replace(/\/?$/, "/");

function describeHostNeed(kind: string): string {
  if (kind === "user") return "named user";
  if (kind === "folder") return "mount";
  return "volume with a location";
}
