/** `aetherd agent`: from command line and environment to a running agent and its exit code. */
import { readFileSync } from "node:fs";
import { access } from "node:fs/promises";
import { isIP } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { sharedUserName } from "../agent/workloads/runtime/confinement.ts";
import { isOnTrial } from "../cluster/upgrade/trial-process.ts";
import { memberRegistryVariable, watchMember } from "@aether/cloud/internal/local/member-watch";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { parseIp } from "@aether/core/internal/kernel/ip";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { relayFlag } from "../agent/delivery/addresses/table.ts";
import { hashesFlag } from "../agent/helper-process/guard.ts";
import { proxyFlag } from "../agent/delivery/ingress/with-entrance.ts";
import { systemFolder, type AgentFolder } from "../agent/folder.ts";
import { AgentFault, type AgentHost } from "../agent/host.ts";
import {
  checkedAddresses,
  checkedName,
  checkedObserveOnly,
  checkedToken,
  requireObserver,
  type JoinSettings,
} from "../agent/link/join-settings.ts";
import { dnsProxyFlag } from "../agent/delivery/dns/proxy/table.ts";
import { parseUpstreams } from "../agent/delivery/dns/resolv-conf.ts";
import { serveStandIn, standInFlag } from "../agent/delivery/dns/stand-in.ts";
import { AgentProcess } from "../agent/process.ts";
import { endWork } from "../agent/workloads/resources/end-work.ts";
import { agentFolder, readOnlyAgentFolder } from "../cluster/configuration/agent-folder.ts";
import { isOwnAddress, readMemberAgentFile } from "../cluster/configuration/member-agent-file.ts";
import { AgentPrograms } from "../cluster/upgrade/agent-programs.ts";
import { AgentReleaseFolder } from "../cluster/upgrade/agent-releases.ts";
import { become } from "../cluster/upgrade/program.ts";
import { ownCommandLine } from "../host/own-command-line.ts";
import { exitCodes, type ExitCode } from "../base/process/exit-codes.ts";
import { LogTail } from "../base/process/log-tail.ts";
import { standardLog } from "../base/process/log.ts";
import { version } from "../base/process/version.ts";
import { launchAgent } from "./agent-launch.ts";
import { sharedTimer } from "../host/shared-timer.ts";
import { keepMallocVariablesFromChildren } from "../base/process/own-malloc.ts";
import { mountDataDisk } from "./data-disk.ts";

const usage = `aetherd agent: makes this host a node of a cluster

Examples:
  AETHER_JOIN=10.0.0.1:8400 AETHER_TOKEN_FILE=token.txt aetherd agent
  aetherd agent --data-dir /srv/agent

Options:
  --data-dir DIR      default: STATE_DIRECTORY, else ${systemFolder}
  --member DIR        be the agent of the member whose state folder this is
  --stop-workloads    stop the workloads of a stopped agent, and exit
  --remove-workloads  also remove them, with their images, networks and rules

Environment:
  AETHER_JOIN         members, as HOST:PORT with commas between them
  AETHER_TOKEN        the token; ignored once the box has joined
  AETHER_TOKEN_FILE   a file that holds the token
  AETHER_NODE_NAME    default: from the host name
  AETHER_OBSERVE_ONLY yes: join as an agent that changes nothing on this host
  AETHER_WORKLOAD_HOST
                      the IP address at which workloads answer; default: the
                      one by which this host reaches the members
  AETHER_NETWORK_ENDPOINT
                      IP or IP:PORT at which other nodes reach this host's end
                      of the private network; default: the workloads' address,
                      and the one that the members see
  AETHER_WORKLOAD_USER
                      one user for all processes that name none; default, and
                      with nobody: each application has a user of its own, if
                      the agent runs as root
  AETHER_WORKLOAD_DENY
                      IP addresses or networks, with commas between them, that
                      workloads cannot reach. It needs systemd and cgroup v2
  AETHER_CONTAINER_ENGINE
                      podman, docker or auto; default: auto, which takes podman
                      if it is installed, else Docker
  AETHER_DNS_UPSTREAM where workloads' other names are resolved: up to three of
                      IP[:PORT] with commas, or none; default: /etc/resolv.conf
  AETHER_DNS_PORT     the port of the node's resolver; default: 53. With another,
                      workloads keep the node's /etc/resolv.conf
  AETHER_WATCHDOG     the watchdog that is armed while singletons run: a device,
                      auto or off; default: off. Aether's systemd units set auto
  AETHER_REBOOT       how it reboots the box on order: auto (default: systemctl,
                      under Aether's unit only), off, or the path of a program

Exit codes:
    0   stopped on request, or the node has left
    2   invalid configuration, or a damaged file
   70   the data folder cannot be read or written
   72   the node was revoked
   73   the data folder is in use
   74   the cluster refused the join
`;

export async function agentMain(args: readonly string[], env: NodeJS.ProcessEnv): Promise<ExitCode> {
  keepMallocVariablesFromChildren(env);
  // A local cluster's processes run as its owner. AETHER_INSTANCE marks its agents, and a trial inherits its supervisor's choice.
  if (process.getuid?.() === 0 && env["AETHER_INSTANCE"] === undefined && !isOnTrial())
    env["AETHER_WORKLOAD_USER"] ||= sharedUserName;
  try {
    if (args.includes("--help") || args.includes("-h")) process.stdout.write(usage);
    // The agent starts its helpers as this same program: the ingress proxy, the relay, the DNS proxy, and the stand-in resolver.
    else if (args[0] === proxyFlag && args[1] === hashesFlag)
      await (await import("../agent/delivery/ingress/haproxy/hash-socket.ts")).serveHashSocket();
    else if (args[0] === proxyFlag) await (await import("../agent/delivery/ingress/builtin/server.ts")).serveBuiltinProxy();
    else if (args[0] === relayFlag) await (await import("../agent/delivery/addresses/relay/relay.ts")).serveRelay();
    else if (args[0] === dnsProxyFlag) await (await import("../agent/delivery/dns/proxy/server.ts")).serveDnsProxy();
    else if (args[0] === standInFlag) await serveStandIn(readOnlyAgentFolder);
    else {
      const { path, member } = parseOptions(args, env);
      if (member !== undefined) await mountDataDisk(member, path);
      const folder = agentFolder(path);
      const isRemoval = args.includes("--remove-workloads");
      if (!isRemoval && !args.includes("--stop-workloads")) return await runSelected(folder, env, member);
      await access(folder.path);
      if (!(await isObserver(folder))) await folder.locked(() => endWork(folder, isRemoval ? "remove" : "halt"));
    }
    return exitCodes.done;
  } catch (error) {
    if (error instanceof AgentFault) return refuse(error, error.kind === "in-use" ? exitCodes.inUse : exitCodes.usage);
    if (!(error instanceof Error && "syscall" in error)) throw error;
    const hint = "check its owner and the free space, or choose another folder with --data-dir";
    return refuse({ message: `cannot use the data folder: ${error.message}`, hint }, exitCodes.fatal);
  }
}

/** Runs the agent as the release that the data folder selects. If that is another program, `launchAgent` replaces this process with it. */
async function runSelected(folder: AgentFolder, env: NodeJS.ProcessEnv, memberFolder: string | undefined): Promise<ExitCode> {
  const tail = new LogTail(Date.now);
  const log = standardLog({}, tail);
  const readLog: AgentHost["readLog"] = (from, limit) => tail.read(from, limit);
  const isAsked = checkedObserveOnly(env["AETHER_OBSERVE_ONLY"]);
  const identity = isAsked ? await folder.readIdentity() : null;
  if (identity !== null) requireObserver(identity);
  // An observer takes no upgrade: it runs what the host's owner has installed.
  if (isAsked || (await isObserver(folder))) return runAgent(folder, env, { log, readLog });
  const programs = await AgentPrograms.open(folder.path);
  if ((await launchAgent(programs, folder.path, log)) === "stopped") return exitCodes.done;
  const releases = new AgentReleaseFolder(programs);
  const settings = memberFolder === undefined ? env : await besideMember(memberFolder, folder, env);
  return runAgent(folder, settings, { log, memberFolder, releases, readLog });
}

/** An identity that cannot be read is reported by whoever locks the folder. */
const isObserver = async (folder: AgentFolder): Promise<boolean> =>
  (await folder.readIdentity().catch(() => null))?.observeOnly === true;

type ProcessParts = Pick<AgentHost, "log" | "readLog" | "memberFolder"> & { readonly releases?: AgentReleaseFolder };

function checkedEndpoint(text: string | undefined): string | undefined {
  if (text === undefined) return undefined;
  const { host, port } = parseAddress(text) ?? { host: text };
  if (parseIp(host) !== null && port !== 0) return text;
  const hint = "name the address at which other nodes reach this host, such as 203.0.113.7 or 203.0.113.7:7401";
  throw new AgentFault("configuration", "AETHER_NETWORK_ENDPOINT is no IP address", hint);
}

async function runAgent(folder: AgentFolder, env: NodeJS.ProcessEnv, processParts: ProcessParts): Promise<ExitCode> {
  const { log, releases } = processParts;
  const addresses = checkedAddresses(env["AETHER_JOIN"] ?? "");
  const workloadHost = given(env["AETHER_WORKLOAD_HOST"]);
  if (workloadHost !== undefined && (isIP(workloadHost) === 0 || workloadHost.includes("%")))
    throw new AgentFault("configuration", "AETHER_WORKLOAD_HOST is no IP address", "name one of this host, such as 10.0.0.7");
  const networkEndpoint = checkedEndpoint(given(env["AETHER_NETWORK_ENDPOINT"]));
  const watchdog = given(env["AETHER_WATCHDOG"]) ?? "off";
  if (!/^(?:off$|auto$|\/)/.test(watchdog))
    throw new AgentFault("configuration", "AETHER_WATCHDOG names no watchdog", "use auto, off, or a path such as /dev/watchdog0");
  const reboot = given(env["AETHER_REBOOT"]) ?? "auto";
  if (!/^(?:off$|auto$|\/)/.test(reboot))
    throw new AgentFault("configuration", "AETHER_REBOOT names no program", "use auto, off, or an absolute path");
  if (!/^(?:auto|podman|docker)$/i.test(given(env["AETHER_CONTAINER_ENGINE"]) ?? "auto"))
    throw new AgentFault("configuration", "AETHER_CONTAINER_ENGINE names no engine", "use auto, podman or docker");
  const upstream = given(env["AETHER_DNS_UPSTREAM"]);
  const upstreams = upstream === undefined ? undefined : parseUpstreams(upstream);
  if (upstreams === null)
    throw new AgentFault(
      "configuration",
      "AETHER_DNS_UPSTREAM names no resolvers",
      "use none, or up to three as 10.0.0.2,10.0.0.3:5353",
    );
  const dnsPort = Number(given(env["AETHER_DNS_PORT"]) ?? 53);
  if (!Number.isInteger(dnsPort) || dnsPort < 1 || dnsPort > 65_535)
    throw new AgentFault("configuration", "AETHER_DNS_PORT is no port", "use a number from 1 to 65535, such as 10053");
  const agent = new AgentProcess(
    {
      ...processParts,
      version,
      workloadHost,
      networkEndpoint,
      watchdog,
      reboot,
      root: given(env["AETHER_ROOT"]),
      upstreams,
      dnsPort,
    },
    folder,
    addresses,
  );
  let isSignalled = false;
  for (const signal of ["SIGTERM", "SIGINT"]) process.once(signal, () => ((isSignalled = true), agent.stop()));
  const registry = given(env[memberRegistryVariable]);
  const name = env["AETHER_NODE_NAME"] ?? "";
  // In a local cluster, the agent of a member ends when that member's process has ended.
  if (registry !== undefined) watchMember(registry, name, () => agent.endWithMember(), sharedTimer.every.bind(sharedTimer));
  const outcome = await agent.run(() => joinSettings(folder, addresses, env));
  // An outcome that is no word is the cluster's refusal of the join.
  if (typeof outcome !== "string") return refuse(outcome, exitCodes.notEnrolled);
  if (outcome === "stopped" && !isSignalled && releases !== undefined) {
    // The agent has stopped for an upgrade. `become` restarts this program in the same process, and returns only with why it could not.
    if (releases.hasPreparedTrial)
      return refuse({ message: become(ownCommandLine()), hint: "start the agent again" }, exitCodes.restart);
    // A stop over the agent's socket also ends the trial's supervisor, which would otherwise start the previous release.
    if (releases.isOnTrial) process.kill(process.ppid, "SIGTERM");
  }
  log.info("ended", { why: outcome });
  if (outcome !== "revoked") return exitCodes.done;
  return refuse(
    { message: "this node was revoked", hint: "to use this host again, join it with a new token" },
    exitCodes.removed,
  );
}

/** The environment for the agent of a member. One that has not joined, or has left, waits until the member has a token for it. */
async function besideMember(member: string, folder: AgentFolder, env: NodeJS.ProcessEnv): Promise<NodeJS.ProcessEnv> {
  const identity = await folder.readIdentity();
  const hasJoined = identity !== null && identity.ended === undefined;
  let file = await readMemberAgentFile(member);
  while (!hasJoined && file?.token == null) file = await sleep(250).then(() => readMemberAgentFile(member));
  // The earlier agent has left or was revoked: its workloads and its folder are cleared for the new join.
  if (identity?.ended !== undefined) await folder.locked(() => endWork(folder, "remove").then(() => folder.clear()));
  if (file === null) return env;
  const { name, addresses, host, token } = file;
  // The machine may have got another address since.
  const own = host !== null && isOwnAddress(host) ? host : "";
  return {
    AETHER_WORKLOAD_HOST: own,
    ...env,
    AETHER_NODE_NAME: name,
    AETHER_JOIN: addresses.join(","),
    AETHER_TOKEN: token ?? "",
  };
}

function parseOptions(args: readonly string[], env: NodeJS.ProcessEnv): { path: string; member: string | undefined } {
  try {
    const { values } = parseArgs({
      args: [...args],
      options: {
        "data-dir": { type: "string" },
        member: { type: "string" },
        "stop-workloads": { type: "boolean" },
        "remove-workloads": { type: "boolean" },
      },
    });
    const path = values["data-dir"] ?? given(env["STATE_DIRECTORY"]?.split(":")[0]) ?? systemFolder;
    if (path !== "") return { path, member: given(values.member) };
  } catch {
    // The parser's message would repeat the argument, which may be a token.
  }
  throw new AgentFault(
    "configuration",
    "the only options are --data-dir DIR, --member DIR, --stop-workloads and --remove-workloads",
    "see aetherd agent --help",
  );
}

function joinSettings(folder: AgentFolder, addresses: readonly string[], env: NodeJS.ProcessEnv): JoinSettings {
  const token = given(env["AETHER_TOKEN"]) ?? tokenIn(given(env["AETHER_TOKEN_FILE"]));
  if (token !== undefined && addresses.length > 0)
    return {
      addresses,
      token: checkedToken(token),
      name: checkedName(given(env["AETHER_NODE_NAME"])),
      observeOnly: checkedObserveOnly(env["AETHER_OBSERVE_ONLY"]),
    };
  const hint = "set AETHER_JOIN, and AETHER_TOKEN or AETHER_TOKEN_FILE";
  throw new AgentFault("configuration", `the agent in ${folder.path} has not joined a cluster`, hint);
}

function tokenIn(file: string | undefined): string | undefined {
  if (file === undefined) return undefined;
  const decoded = decodeText(readTokenFile(file));
  if ("text" in decoded) return decoded.text;
  const { message, remedy } = decoded.fault;
  throw new AgentFault("configuration", `cannot read the file that AETHER_TOKEN_FILE names: ${message}`, remedy);
}

function readTokenFile(file: string): Uint8Array {
  try {
    return readFileSync(file);
  } catch (error) {
    const message = `cannot read the file that AETHER_TOKEN_FILE names: ${(error as NodeJS.ErrnoException).code}`;
    throw new AgentFault("configuration", message, "check its path and its owner");
  }
}

/** An empty variable or option counts as not set. */
const given = (value: string | undefined): string | undefined => (value === "" ? undefined : value);

function refuse({ message, hint }: { readonly message: string; readonly hint: string }, code: ExitCode): ExitCode {
  process.stderr.write(`error: ${message}\n${hint === "" ? "" : `hint: ${hint}\n`}`);
  return code;
}
