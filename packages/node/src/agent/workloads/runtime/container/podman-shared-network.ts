/**
 * Puts a container into the network of another. With `--network=container:NAME` podman would start that one behind the agent's back, and
 * refuse to remove it. So the container gets the namespace and the two files by their paths.
 */
import type { NetworkOwner } from "../runtime.ts";
import { bindOption, containerName, podman } from "./podman.ts";

const fields = [
  "State.Running",
  "HostConfig.NetworkMode",
  "NetworkSettings.SandboxKey",
  "Config.Hostname",
  "HostsPath",
  "ResolvConfPath",
];

export async function sharedNetworkOptions(owner: NetworkOwner): Promise<readonly string[]> {
  const format = fields.map((field) => `{{.${field}}}`).join("|");
  const answer = await podman("container", "inspect", `--format=${format}`, containerName(owner));
  const [isRunning, mode = "", ownNamespace, hostname, hosts = "", resolvConf = ""] = answer.split("|");
  if (isRunning !== "true") throw new Error("the container whose network it shares has ended");
  // A VPN rewrites its resolv.conf, so that no look-up leaves outside the tunnel.
  const files = Object.entries({ "/etc/hosts": hosts, "/etc/resolv.conf": resolvConf }).filter(([, source]) => source !== "");
  return [
    `--network=${mode.startsWith("ns:") ? mode : `ns:${ownNamespace}`}`,
    `--hostname=${hostname}`,
    ...files.map(([path, source]) =>
      bindOption({ source, path, isReadOnly: false, isPrivate: false, isCommon: true, isGiven: false }),
    ),
  ];
}
