/** What a container's own settings must keep to. Paths are fields of the template. */
import * as Schema from "effect/Schema";
import type { Fault } from "../../config/toml/file.ts";
import { parseIp } from "../../kernel/ip.ts";
import { HostName, ulimitNames } from "./container.ts";
import { placedKeys } from "./keys/places.ts";
import type { Template } from "./spec.ts";
import { limitsOf } from "./limits.ts";
import { sharedNetworkFaults } from "./shared-network.ts";
import { listUlimits, unlimited } from "./ulimits.ts";

/** By a key of the file: its field in `container`. */
const containerFields: Readonly<Record<string, string>> = Object.fromEntries(
  placedKeys
    .filter(({ storedPath }) => storedPath[1] === "container" && storedPath.length === 3)
    .map(({ filePath, storedPath }) => [filePath[0], storedPath[2]]),
);

const isHostName: (name: string) => boolean = Schema.is(HostName);

/** These belong to the container's network and IPC namespaces. Any other would change the whole node. */
const namespaced =
  /^(?=.{1,128}$)(?:(?:net|fs\.mqueue)(?:\.[\w-]+)+|kernel\.(?:sem|msg(?:max|mnb|mni)|shm(?:all|max|mni|_rmid_forced)))$/;

export function* containerFaults(template: Template): Iterable<Fault> {
  const { kind, command, container } = template;
  if (container === undefined) return;
  const fault = (path: Fault["path"], message: string, hint: string): Fault => ({ path: ["container", ...path], message, hint });
  if (kind !== "container") {
    for (const [key, field] of Object.entries(containerFields).filter(([, each]) => each in container))
      yield fault([field], `only a container has ${key}`, key === "args" ? "add them to command" : "leave it out");
    return;
  }
  const { args, workingDir = "/", capabilities = [], dropCapabilities = [], sysctls = {}, tmpfs = [] } = container;
  if (args !== undefined && command.length > 0)
    yield fault(
      ["args"],
      "command replaces the image's entrypoint, for which args are",
      "add them to command, or leave that out",
    );
  if ([...(args ?? []), workingDir].some((word) => word.includes("\0")))
    yield fault([args ? "args" : "workingDir"], "a program cannot be given a NUL character", "leave it out");
  if (!workingDir.startsWith("/")) yield fault(["workingDir"], "working_dir is no absolute path", 'for example: "/srv/app"');
  if (container.peerNames !== undefined && container.peerGroup === undefined)
    yield fault(["peerNames"], "these names hold only in a group", "add peer_group");
  for (const [name, address] of Object.entries(container.extraHosts ?? {})) {
    if (!isHostName(name)) yield fault(["extraHosts", name], "this is no name of a host", "write letters, digits and _ . -");
    if (address !== "node" && parseIp(address) == null)
      yield fault(["extraHosts", name], `${address} is no IP address`, 'write one, or "node"');
  }
  for (const address of (container.nameservers ?? []).filter((each) => parseIp(each) == null))
    yield fault(["nameservers"], `${address} is no IP address`, 'for example: ["192.0.2.53"]');
  for (const name of capabilities.filter((each) => dropCapabilities.includes(each)))
    yield fault(["dropCapabilities"], `${name} is both added and dropped`, "keep one of the two");
  for (const name of Object.keys(sysctls).filter((each) => !namespaced.test(each)))
    yield fault(
      ["sysctls", name],
      `a container cannot have its own ${name}`,
      "set it on the node; a container has net.*, fs.mqueue.*, kernel.shm*, kernel.msg* and kernel.sem",
    );
  yield* hostAccessFaults(template);
  yield* ulimitFaults(template);
  yield* sharedNetworkFaults(template);
  const { memoryBytes } = limitsOf(template);
  // Its pages count as the instance's memory, which quotas and auctions know.
  for (const [at, { sizeBytes = 0 }] of tmpfs.entries())
    if (sizeBytes > memoryBytes && memoryBytes > 0)
      yield fault(["tmpfs", at, "size"], "a tmpfs is part of the instance's memory, and this one is larger", "raise memory");
}

function* ulimitFaults(template: Template): Iterable<Fault> {
  for (const { name, soft, hard } of listUlimits(template)) {
    const path = ["container", "ulimits", name];
    if (!ulimitNames.includes(name))
      yield { path, message: `there is no limit ${name}`, hint: `write one of ${ulimitNames.join(", ")}` };
    else if (hard !== unlimited && (soft === unlimited || soft > hard))
      yield { path, message: `the soft limit of ${name} is above the hard one`, hint: "raise hard" };
  }
}

function* hostAccessFaults({ container = {}, ports, ownNetwork, internet }: Template): Iterable<Fault> {
  const { engineSocket = "/", hostNetwork, sysctls = {} } = container;
  if (!/^\/\P{Cc}*$/u.test(engineSocket))
    yield {
      path: ["container", "engineSocket"],
      message: "engine_socket is no absolute path",
      hint: 'write "/var/run/docker.sock"',
    };
  if (hostNetwork === undefined) return;
  const fault = (path: Fault["path"], what: string, hint: string): Fault => ({
    path,
    message: `with host_network ${what}`,
    hint,
  });
  if (ownNetwork === true) yield fault(["ownNetwork"], "it has no network of its own", "leave own_network out");
  if (internet === false) yield fault(["internet"], "it reaches all that its node reaches", "leave internet out");
  for (const name of Object.keys(sysctls).filter((each) => each.startsWith("net.")))
    yield fault(["container", "sysctls", name], `${name} would change the whole node`, "set it on the node");
  for (const [at, { to, host }] of ports.entries())
    if (to !== undefined && to !== host)
      yield fault(["ports", at, "to"], "it listens on the node's port itself", `write host = ${to}, or listen on $PORT`);
}
