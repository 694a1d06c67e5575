/**
 * `aether cluster start` and `stop` for provider hosts. They start and stop the systemd unit aetherd, not the machines, which may have
 * other work.
 */
import { makeHostsProvider } from "@aether/cloud/internal/hosts";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { isAgentInstallation } from "@aether/cloud/internal/hosts/installations";
import type { Instance } from "@aether/cloud/internal/contract/provider";
import { clusterLabels } from "@aether/cloud/internal/contract/labels";
import type { HostsSettings } from "@aether/core/internal/config/hosts-settings";
import type { Journal } from "../../base/home/journal.ts";
import type { Managed, Started, Starting } from "../provision/machines.ts";
import { awaitNodes } from "../provision/provision.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";

type ReportProgress = (text: string) => void;

export async function startOnHosts(cluster: Starting, settings: HostsSettings): Promise<Started> {
  const { shell, folder, journal, inform } = cluster;
  const hosts = openHosts(settings, folder, shell);
  const nodes = await startDaemons(hosts, journal, inform, (text) => shell.err(`warning: ${text}\n`));
  await awaitNodes(makeHostsProvider(hosts), journal.identity?.nodes ?? [], cluster);
  return { nodes };
}

/** Starts all that can be started, and then fails if a member could not. A host that is off is switched on by its power_command. */
export async function startDaemons(
  hosts: HostInstances,
  journal: Journal,
  report: ReportProgress,
  warn = report,
): Promise<readonly string[]> {
  const instances = await onHosts(() => hosts.list(clusterLabels(journal.name)));
  const started = await sideBySide(journal.identity?.nodes ?? [], async ({ name, host }) => {
    const instance = instances.find((one) => one.name === name);
    if (instance?.state === "running") return [];
    if (instance === undefined || instance.rawState === "gone")
      throw new Failure(
        exit.failed,
        `${name} is no longer installed on ${host?.name}`,
        `aether node replace ${name} --host ${host?.name}`,
      );
    if (instance.rawState === "unreachable") {
      const hint = adviseOnSilentHost(name, instances);
      throw new Failure(exit.notReady, `${name} cannot be started: ${instance.facts["silence"]}`, hint);
    }
    report(`starting ${name}`);
    await start(hosts, instance);
    return [name];
  });
  const stopped = instances.filter((one) => isAgentInstallation(one) && one.state !== "running");
  const agents = await sideBySide(stopped, async (instance) => {
    report(`starting ${instance.name}`);
    try {
      await start(hosts, instance);
      return [instance.name];
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      warn(`agent ${instance.name} is not started: ${error.message}`);
      return [];
    }
  });
  return [...started, ...agents].flat();
}

function adviseOnSilentHost(node: string, instances: readonly Instance[]): string {
  if (instances.every((one) => isAgentInstallation(one) || one.rawState === "unreachable"))
    return (
      "no member's host answers: check your network, and switch the machines on\n" +
      "      if all are lost for good, with the recovery file and each new host: aether cluster rebuild FILE --host HOST"
    );
  return (
    `switch the machine on: its node starts with it. If it is lost for good: aether node recover ${node}\n` +
    "      or, if most members are: aether cluster recover"
  );
}

const start = (hosts: HostInstances, { id, rawState }: Instance): Promise<void> =>
  onHosts((signal) => (rawState === "off" ? hosts.power(id, "start", signal) : hosts.service(id, "start")));

/** Stops nothing unless every daemon that is seen running can be stopped: a partial stop would only cost the cluster its quorum. */
export async function stopOnHosts(
  { shell, folder, journal, inform }: Managed,
  settings: HostsSettings,
): Promise<readonly string[]> {
  const hosts = openHosts(settings, folder, shell);
  const instances = await onHosts(() => hosts.list(clusterLabels(journal.name)));
  // "listening": the login to the host failed, but its daemon's port is open. It runs, and cannot be stopped from here.
  const beyond = instances.find(({ rawState }) => rawState === "listening");
  if (beyond !== undefined) {
    const hint = "nothing was stopped; run there first: sudo systemctl stop aetherd";
    throw new Failure(exit.rejected, `${beyond.name} cannot be stopped from here: ${beyond.facts["silence"]}`, hint);
  }
  for (const { name, rawState, facts } of instances)
    if (rawState === "unreachable") shell.err(`warning: ${name} may still run: ${facts["silence"]}\n`);
  const running = instances.filter(({ rawState }) => rawState.startsWith("activ"));
  const names = running.map(({ name }) => name);
  if (names.length > 0) inform(`stopping ${names.join(", ")}`);
  await sideBySide(running, ({ id }) => onHosts(() => hosts.service(id, "stop")));
  return names;
}
