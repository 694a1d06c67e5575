/**
 * The preflight of the `hosts` provider, whose machines are the user's own. Checks each host over ssh, and the connections between them. It
 * changes nothing on them.
 */
import { existsSync } from "node:fs";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { CloudFailure } from "../contract/failure.ts";
import { passed, refused, warned } from "../contract/preflight.ts";
import type { PreflightCheck } from "../contract/provider.ts";
import { checkAddresses } from "./address-checks.ts";
import { gatherFacts, type HostFacts } from "./facts.ts";
import { asAnswer, remedies } from "./failure.ts";
import type { HostInstances } from "./instances.ts";
import { daemonOn, dialFrom, dialFromHere, listenOn, routeOf, type Listener } from "./port-checks.ts";
import { isOn } from "./power.ts";
import { checkTunnelPort } from "./tunnel-checks.ts";
import { checkHostFacts } from "./verdicts.ts";
import { inspectDataDisk } from "./data-disk.ts";

export const hostCheckNames: readonly string[] = [
  "login",
  "distribution",
  "architecture",
  "systemd",
  "selinux",
  "nftables",
  "wireguard",
  "containers",
  "rsync",
  "memory",
  "disk",
  "data disk",
  "sync time",
  "clock",
  "leftovers",
  "bundle",
  "power",
  "port",
  "peers",
  "tunnel port",
  "range",
  "ipv4",
];

export interface HostCheck extends PreflightCheck {
  readonly host: string;
}

/** Given for hosts that get an agent. */
export interface WorkloadNeeds {
  /** The private network's UDP port; absent while the network is off. */
  readonly tunnelPort: number | undefined;
  /** Its range; absent then too. */
  readonly range?: string | undefined;
  /** Whether the hosts get the standard packages with their nodes. */
  readonly getsPackages?: boolean;
}

interface Examined {
  readonly host: Host;
  readonly facts?: HostFacts;
  readonly checks: readonly PreflightCheck[];
  /** Whether we can log in there, to test its connections to the others. */
  readonly canDial: boolean;
  /** What answers at its node port during the checks: its daemon, or a temporary program. Null if it is not to be dialled. */
  readonly listener: Listener | null;
}

/**
 * Checks each of `hosts`. `members` already run nodes, so only their connections to and from `hosts` are checked. With the role "agent",
 * connections to `hosts` are not checked, because nothing dials an agent.
 */
export async function checkHosts(
  instances: HostInstances,
  hosts: readonly Host[],
  members: readonly Host[],
  role: "member" | "agent" = "member",
  needs?: WorkloadNeeds,
): Promise<readonly HostCheck[]> {
  const examined = await Promise.all(hosts.map((host) => examine(instances, host, role === "member", needs)));
  const listeners = examined.flatMap(({ listener }) => listener ?? []);
  const running = members.map((host): Examined => ({ host, checks: [], canDial: host.login !== null, listener: null }));
  try {
    const checksByHost = [...examined, ...running].map(async ({ host, checks, canDial }) => {
      const targets = members.includes(host) ? listeners : [...listeners, ...members.map(daemonOn)];
      const peers = canDial
        ? await checkPeers(
            instances,
            host,
            targets.filter((target) => target.host !== host),
          )
        : [];
      return [...checks, ...peers].map((check) => ({ host: host.name, ...check }));
    });
    const [tunnels, ...ofHosts] = await Promise.all([
      checkTunnels(instances, examined, running, needs?.tunnelPort),
      ...checksByHost,
    ]);
    const checks = ofHosts.flat();
    if (needs === undefined) return checks;
    const engines = members.length === 0 && needs.getsPackages !== true ? checkContainerEngines(examined) : [];
    const { range } = needs;
    const { inventory } = instances.options.settings;
    const addressed = examined.map(({ host, facts }) => ({ host, addresses: facts?.addresses }));
    const clashes = range === undefined ? [] : checkAddresses({ range, hosts: addressed, members, inventory, role });
    return [...checks, ...clashes, ...tunnels, ...engines];
  } finally {
    await Promise.all(listeners.map((listener) => listener.close()));
  }
}

/** One warning for a new cluster in which no container could run. */
function checkContainerEngines(examined: readonly Examined[]): readonly HostCheck[] {
  const [first] = examined;
  if (first === undefined || examined.some(({ facts }) => facts?.containerEngine !== "")) return [];
  const detail = "no machine has podman or Docker, so no container and no Compose project can run";
  return [
    {
      host: first.host.name,
      ...warned(
        "containers",
        detail,
        "remove [cloud] standard_packages = false, or run on each: sudo apt-get install podman (or dnf install podman)",
      ),
    },
  ];
}

async function checkTunnels(
  { options }: HostInstances,
  examined: readonly Examined[],
  running: readonly Examined[],
  tunnelPort: number | undefined,
): Promise<readonly HostCheck[]> {
  if (tunnelPort === undefined) return [];
  // A host whose node runs has the port in use.
  const fresh = examined.filter(({ facts }) => facts?.isActive === false).map(({ host }) => host);
  const others = [...examined, ...running]
    .filter(({ host, canDial }) => canDial && !fresh.includes(host))
    .map(({ host }) => host);
  const checks = await checkTunnelPort(options.logins, tunnelPort, fresh, fresh.length === 0 ? [] : others);
  return [...checks].map(([host, check]) => ({ host: host.name, ...check }));
}

async function examine(
  instances: HostInstances,
  host: Host,
  listens: boolean,
  needs: WorkloadNeeds | undefined,
): Promise<Examined> {
  const { logins, settings } = instances.options;
  const withoutLogin = (check: PreflightCheck): Examined => ({ host, checks: [check], canDial: false, listener: null });
  if (host.login === null && host.dataDisk !== undefined)
    return withoutLogin(refused("data disk", "it cannot be prepared without a login", mountByHand));
  if (host.login === null)
    return withoutLogin(
      warned("login", "none, so nothing is checked", `aether cluster host command ${host.name} prints what to run there`),
    );
  const facts = await gatherFacts(logins, host).catch(asAnswer);
  if (facts instanceof CloudFailure) return withoutLogin(refused("login", facts.message, remedies[facts.error.code ?? ""] ?? ""));
  const otherHosts = settings.inventory.map(({ name }) => name).filter((name) => name !== host.name);
  const expected = { installations: await instances.records(), otherHosts };
  const checks = [
    passed("login", `ssh ${host.login}`),
    ...checkHostFacts(facts, {
      ...expected,
      hasPrivateNetwork: needs?.tunnelPort !== undefined,
      getsPackages: needs?.getsPackages === true,
    }),
    ...(host.dataDisk === undefined ? [] : [await checkDataDisk(instances, host, host.dataDisk)]),
    ...(host.bundle === null ? [] : [checkBundle(host.bundle)]),
    ...(host.powerCommand === null ? [] : [await checkPower(instances, host)]),
  ];
  if (!listens) return { host, facts, checks, canDial: true, listener: null };
  const listener = facts.isActive ? daemonOn(host) : await listenOn(logins, host, settings.nodePort);
  checks.push(await checkPort(host, listener));
  return { host, facts, checks, canDial: true, listener: typeof listener === "string" ? null : listener };
}

const checkBundle = (path: string): PreflightCheck =>
  existsSync(path) ? passed("bundle", path) : refused("bundle", `there is no ${path}`, "`aether cloud bundle FILE` makes one");

const mountByHand = "leave `data_disk` out, and mount the disk yourself at /var/lib/aether";

async function checkDataDisk({ options }: HostInstances, host: Host, disk: string): Promise<PreflightCheck> {
  const state = await inspectDataDisk(options.logins, host, disk).catch(asAnswer);
  if (state instanceof CloudFailure) return refused("data disk", state.message, `name an empty disk; or ${mountByHand}`);
  return passed("data disk", state === "empty" ? `${disk} is empty, and will be formatted` : `${disk} is prepared`);
}

async function checkPower({ options }: HostInstances, host: Host): Promise<PreflightCheck> {
  const on = await isOn(host, options.env).catch(asAnswer);
  if (on === true) return passed("power", "on");
  return warned(
    "power",
    on === false ? "said to be off, yet it takes logins" : on.message,
    "correct this host's `power_command`",
  );
}

/** Checks that this computer reaches the listener. A string in its place says why none could be started. */
async function checkPort({ address }: Host, listener: Listener | string): Promise<PreflightCheck> {
  if (typeof listener === "string")
    return refused(
      "port",
      listener,
      "end what listens there, or choose another [cloud] node_port; do two entries name this machine?",
    );
  const why = await dialFromHere(address, listener.word);
  if (why === null) return passed("port", `this computer reaches ${address}`);
  const hint = "open the port in the firewall; `address` must work without ssh, and an alias of ssh belongs in `login`";
  return refused("port", `this computer does not reach ${address}: ${why}`, hint);
}

async function checkPeers(
  { options }: HostInstances,
  from: Host,
  targets: readonly Listener[],
): Promise<readonly PreflightCheck[]> {
  if (targets.length === 0) return [];
  const answers = await dialFrom(options.logins, from, targets).catch(asAnswer);
  if (answers instanceof CloudFailure)
    return [warned("peers", `not tried: ${answers.message}`, remedies[answers.error.code ?? ""] ?? "")];
  const missed = targets.flatMap(({ host }, at) =>
    answers[at] === null ? [] : `${host.name} at ${routeOf(from, host)}: ${answers[at]}`,
  );
  if (missed.length === 0) return [passed("peers", `reaches ${targets.map(({ host }) => host.name).join(", ")}`)];
  const hint = "open the port between them, or correct that host's `peer_address` or this one's `routes`";
  return [refused("peers", `does not reach ${missed.join("; ")}`, hint)];
}
