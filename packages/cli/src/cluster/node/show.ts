import type { NounName } from "@aether/core/internal/catalog";
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { clientOf, type Api, type NodeAnswer } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { roleText } from "../../bundles/depot/role-text.ts";
import { readFence, readFenceLevels } from "../../fencing/fence/api.ts";
import { levelsFacts, nextText, stateText } from "../../fencing/fence/text.ts";
import { describeSystem } from "../../maintenance/rollout/text.ts";
import { newestEntries } from "../../base/history/newest-entries.ts";
import { renderEntry } from "../log/render.ts";
import { nodeNamed } from "../../base/members/node-name.ts";
import { readNode } from "../../base/members/row.ts";
import { orNull, readCarried } from "../../base/placement/read.ts";
import { instanceColumns } from "../../base/placement/text.ts";
import { momentText } from "../../base/terminal/moment.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { renderTable } from "../../base/terminal/table.ts";
import { contactText, dutyText } from "./columns.ts";
import { poolText } from "./top-text.ts";
import { labelsText, limitsText } from "../../base/nodes/profile.ts";
import { withRoles } from "../../base/nodes/roster.ts";
import { allLabelsOf } from "@aether/core/internal/maintenance/nodes/filter";

const eventsShown = 10;
const engineReasons = {
  setting: "by AETHER_CONTAINER_ENGINE",
  installed: "found on the node",
  "in-use": "which has its containers; for the other engine, drain the node and restart its agent",
};

/** `aether node show NODE`. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  const name = await nodeNamed(connection.api, call.arg("node"));
  const node = withRoles(await readNode(connection.api, name));
  const histories = node.roles.map(async (role) => {
    const noun: NounName = role === "member" ? "node" : role;
    return (await newestEntries(connection.api, noun, name)).map((entry) => ({ entry, thing: `${noun}/${name}` }));
  });
  const history = (await Promise.all(histories)).flat().toSorted((a, b) => a.entry.index - b.entry.index);
  const { instances, reserved } = (node.agent && (await orNull(readCarried(connection.api, name)))) ?? {};
  const [fence, fencing] =
    (await orNull(Promise.all([readFence(connection.api, name), readFenceLevels(connection.api, name)]))) ?? [];
  const system = (node.agent && (await orNull(clientOf(connection.api).rollouts.system(name)))) ?? undefined;
  const role = (node.agent && (await orNull(clientOf(connection.api).nodeRoles.get(name)))) ?? undefined;
  const telemetry = node.agent?.contact === "reachable" ? await readTelemetry(connection.api, name) : undefined;
  const { storagePools: pools, containerEngine: engine } = telemetry ?? {};
  connection.close();
  if (call.output === "json") {
    const shown = {
      ...node,
      instances,
      reserved,
      storagePools: pools,
      containerEngine: engine,
      fence,
      fencing,
      system,
      roleBundle: role,
    };
    shell.out(`${JSON.stringify({ ...shown, entries: history.map(({ entry }) => entry) })}\n`);
    return exit.done;
  }
  const facts = {
    ...describeNode(node),
    ...(engine && { engine: `${engine.name}, ${engineReasons[engine.because]}` }),
    ...(system && describeSystem(system)),
    ...(role && { bundle: roleText(role) }),
    ...(fencing && levelsFacts(fencing)),
    ...(fence && fence.waitsFor !== null && { fence: stateText(fence), next: nextText(fence) }),
    ...(node.deletedMachine && deletionFacts(node.deletedMachine)),
  };
  for (const [key, value] of Object.entries(facts)) if (value !== "") shell.out(`${key.padEnd(10)}${printable(value)}\n`);
  if (reserved !== undefined) shell.out(`reserved  ${limitsText(reserved)}\n`);
  for (const pool of pools ?? []) shell.out(`storage   ${poolText(pool)}\n`);
  const columns = instanceColumns(instances ?? [], shell.paint).filter(({ title }) => title !== "NODE");
  if (instances !== undefined && instances.length > 0) shell.out(`\n${renderTable(columns, instances, false, shell.columns)}`);
  shell.out("\n");
  for (const { entry, thing } of history.slice(-eventsShown)) shell.out(renderEntry(entry, shell.paint, thing));
  return exit.done;
};

/** The node's own measurement. The rest is shown without it. */
const readTelemetry = (api: Api, name: string) =>
  clientOf(api)
    .agents.telemetry({ query: { names: name } })
    .then(({ samples }) => samples[0]?.telemetry)
    .catch(() => undefined);

/** An empty value has no line. */
const describeNode = (node: NodeAnswer): Record<string, string> => ({
  node: node.name,
  roles: node.roles.join(", "),
  member: node.member === 0 ? "" : String(node.member),
  address: node.address ?? "-",
  public: node.publicHost ?? "",
  duty: dutyText(node),
  contact: contactText(node),
  reason: node.reason === "" ? "-" : node.reason,
  deadline: node.agent?.deadline === undefined ? "" : momentText(node.agent.deadline),
  "drain waits": node.agent?.drainWaits ?? "",
  ...(node.agent && agentFacts(node.agent, node.duty)),
  ...(node.machineLabels && { labels: labelsText(allLabelsOf(node)) }),
  version: `${node.version}, of index ${node.index}`,
});

const deletionFacts = ({ summary, next }: NonNullable<NodeAnswer["deletedMachine"]>): Record<string, string> => ({
  reason: summary,
  next: `${next.when}: ${next.command}`,
});

function agentFacts(agent: NonNullable<NodeAnswer["agent"]>, duty: NodeAnswer["duty"]): Record<string, string> {
  const silent = agent.joined ? "has not reported" : "has not joined";
  const about = [
    agent.version === null ? silent : `release ${agent.version}, feature level ${agent.level}`,
    agent.duty === duty ? [] : dutyWord(agent.duty),
    agent.managed ? "made by the cluster's provider" : [],
  ];
  return {
    agent: about.flat().join(", "),
    token: agent.token ?? "",
    class: agent.class,
    pool: agent.pool,
    labels: labelsText(agent.labels),
    limits: limitsText(agent.limits),
    disk: agent.diskFull === undefined ? "" : `full, so the node gets no new work: ${agent.diskFull}`,
    running: String(agent.running ?? ""),
    strays: agent.strays.join(", "),
    refused: agent.refused.length === 0 ? "" : `${agent.refused.join(", ")}: upgrade the agent`,
  };
}
