/** `aether cluster scale --agents` in a cloud: the leader makes and removes the machines, and this follows the log. */
import { agentPortOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { parseCloudSettings, type CloudSettings, settingsOfPool, zonesOf } from "@aether/core/internal/config/cloud-settings";
import { RetryInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { mayLive } from "@aether/core/internal/cluster/cloud-instance/transitions";
import { clientOf, type CloudInstanceAnswer } from "../../base/context/api.ts";
import { writeJournal } from "../../base/home/journal.ts";
import { cloudProvider } from "../../base/provider/cloud-provider.ts";
import { absentAgents, readAgents, submitCommand, untilNone, type AgentProvisioner } from "../provision/agents.ts";
import type { Scaling } from "../provision/scaling.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { vendorFailure } from "./cloud-scale.ts";
import { costText, fetchEstimates, fetchExtras } from "./prices.ts";
import { hasMachinePool } from "@aether/core/internal/config/pool-settings";
import { requireMachines } from "./machine-checks.ts";

const continuesHint = "it goes on without you: aether cluster status";

export async function prepareAgents(
  s: Scaling,
  count: number,
  pool: string,
  ignoredChecks: readonly string[],
): Promise<AgentProvisioner> {
  const { name, state, configuration } = await clientOf(s.connection.api).cluster.get();
  const settings = parseCloudSettings(configuration);
  if (settings === null || state !== "ready")
    throw new Failure(exit.notReady, `${name} cannot make machines yet`, "finish it: aether cluster bootstrap FILE");
  const ofPool = settingsOfPool(settings, pool);
  const pools = [...(await readAgents(s)).values()].flatMap((agent) => agent.pool ?? []);
  const missing = count - pools.filter((each) => each === pool).length;
  const total = pools.length + missing;
  // A pool with a bundle of its own may have another processor.
  const runningSize = ofPool.bundleUrl === settings.bundleUrl ? settings.instanceType : undefined;
  if (missing > 0 && hasMachinePool(configuration, pool))
    await requireMachines(
      { cluster: name, settings: ofPool, count: missing, isOfPool: true, runningSize },
      ignoredChecks,
      s.shell,
    );
  if (count > 0) s.shell.err(`note: ${await estimate(s, ofPool, count)}\n`);
  await recordCount(s, Math.max(total, s.journal?.agents ?? 0));
  const needs = `agents must reach the members' port ${agentPortOf(settings.nodePort)}`;
  return {
    removeLeft: async () => {
      await untilNone(s, "the agents' machines are gone", continuesHint, async () => {
        const machines = await readMachines(s);
        const rows = await readAgents(s);
        return [...machines.values()]
          .filter((one) => mayLive(one.state) && !rows.has(one.node))
          .map(({ node }) => `${node} to be deleted`);
      });
      await recordCount(s, total);
    },
    add: async (names) => {
      const before = await readMachines(s);
      for (const node of names) if (before.get(node)?.held === true) await submitCommand(s, RetryInstance.of(node, {}));
      await untilNone(s, "the agents are on duty", `${needs}; ${continuesHint}`, async () => {
        const machines = await readMachines(s);
        return (await absentAgents(s, names)).map((node) => {
          const machine = machines.get(node);
          if (machine?.held !== true) return `${node} (${machine?.state ?? "no machine yet"})`;
          if (machine.fault !== null) throw vendorFailure(node, machine.fault);
          const message = `${node} has joined from none of its ${machine.fruitless} machines`;
          throw new Failure(exit.failed, message, `${needs}; then: aether node retry ${node}`);
        });
      });
    },
  };
}

async function readMachines({ connection: { api } }: Scaling): Promise<ReadonlyMap<string, CloudInstanceAnswer>> {
  const { instances } = await clientOf(api).instances.list();
  return new Map(instances.filter(({ agent }) => agent !== undefined).map((one) => [one.node, one]));
}

async function recordCount(s: Scaling, agents: number): Promise<void> {
  if (s.journal === null) return;
  s.journal = { ...s.journal, agents };
  await writeJournal(s.folder.journal, s.journal);
}

/** Without credentials the list of prices answers. */
async function estimate({ connection, shell }: Scaling, settings: CloudSettings, count: number): Promise<string> {
  const { provider, instanceType: size, publicIp } = settings;
  const ask = async () => fetchEstimates(provider, cloudProvider(connection.context.cluster.name, settings, shell));
  const priceOf = await ask().catch(() => fetchEstimates(provider, null));
  const price = priceOf({ size, zone: zonesOf(settings)[0] ?? "", publicIp });
  const { disk } = await fetchExtras(settings, null);
  const disks =
    disk.hourly === 0 ? "" : `; their disks of ${disk.sizeGiB} GiB: ${costText({ ...price, hourly: disk.hourly }, count)}`;
  const spot = settings.spot ? "; spot machines cost less, at a price that varies" : "";
  return `cost of ${counted(count, "agent")} on ${size}: ${costText(price, count)} (${price.basis})${disks}${spot}`;
}
