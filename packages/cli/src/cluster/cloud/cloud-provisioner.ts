/**
 * The steps of a bootstrap that make a cloud's machines, start them and hand them to the leader. An attempt is a numbered request for a
 * node's machine, and creates at most one. A place is a zone with a size.
 */
import { AdoptInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { make as redact } from "effect/Redacted";
import { forwardedEnv } from "@aether/cloud/internal/contract/forwarded-env";
import { buildMachineSpec } from "@aether/cloud/internal/contract/machine";
import type { InstanceId } from "@aether/cloud/internal/contract/provider";
import type { CloudSettings } from "@aether/core/internal/config/cloud-settings";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { makeJoins, type Joins } from "@aether/node/internal/cluster/enrollment/joins";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { Identity } from "../provision/identity.ts";
import type { Provisioner } from "../provision/machines.ts";
import { formatMade } from "../provision/provision.ts";
import { submit } from "../provision/form.ts";
import type { Bootstrap, Did } from "../provision/steps.ts";
import { attempt, toFailure, provider } from "../../base/provider/provider-call.ts";
import type { Api } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { startMachines } from "./cloud-start.ts";
import { placeAfter, placesFor } from "./places.ts";
import { nextAttempt, nodeAt, writeMachine } from "./journal-machine.ts";
import { sideBySide } from "../../base/provider/concurrency.ts";
import { createResources, rollBackResources, warnOfUnkeptResources } from "./create-resources.ts";
import { recordPublicAddresses } from "./record-addresses.ts";
import { kindText } from "./resource-text.ts";

export function makeCloudProvisioner(settings: CloudSettings): Provisioner {
  /** What this run has made, for --rollback. */
  const made: { readonly node: string; readonly id: InstanceId }[] = [];
  return {
    chooseNodes: async ({ plan }) =>
      Array.from({ length: plan.size }, (_, at) => ({
        name: `n${at + 1}`,
        member: at + 1,
        address: "",
        seeds: [],
        machine: { ...nextAttempt(), ...firstPlace(settings, at), instance: null, dial: null },
      })),
    provision: async (b, identity) => provision(b, settings, identity, made),
    start: async (b, identity) => startMachines(b, identity, await prepareJoins(b, settings, identity)),
    adopt: (b, identity, api) => adopt(b, identity, api),
    rollBack: async (b) => {
      await sideBySide(made, ({ id }) => provider(b.provider.compute.delete(id)));
      const names = made.map(({ node }) => node).join(", ");
      b.shell.err(
        `rolled back: ${made.length === 0 ? "this run had made no machine" : `the machines of ${names} are deleted`}\n`,
      );
      if (b.steps.journal.formed) return;
      await forgetMachines(b, new Set(made.map(({ node }) => node)));
      await rollBackResources(b);
    },
  };
}

function firstPlace(settings: CloudSettings, at: number) {
  const [place] = placesFor(settings, at);
  if (place === undefined) throw new Error("there is always a place");
  return place;
}

/** The next run makes these machines as new attempts, because for a used attempt the vendor may return the deleted instance. */
const forgetMachines = (b: Bootstrap, names: ReadonlySet<string>): Promise<void> =>
  b.steps.write(({ identity }) => ({
    identity: identity && {
      ...identity,
      nodes: identity.nodes.map((node) => {
        if (node.machine === undefined || !names.has(node.name)) return node;
        return {
          ...node,
          address: "",
          machine: { ...node.machine, ...nextAttempt(node.machine), instance: null, dial: null },
        };
      }),
    },
  }));

/** What each machine is asked for, and what it is given: the same in every run. */
async function prepareJoins(b: Bootstrap, ofFile: CloudSettings, { clusterId }: Pick<Identity, "clusterId">): Promise<Joins> {
  // The journal has the settings with the resources that this run has created, which a later run starts from.
  const settings = b.steps.journal.cloud ?? ofFile;
  const { raft, history, backup } = b.plan.settings;
  const token = backup?.remoteToken === true ? await readIfThere(b.folder.backupToken) : null;
  const env = forwardedEnv(settings, b.shell.env);
  return makeJoins({
    cluster: { id: clusterId, name: b.plan.name },
    secret: b.secret,
    settings,
    machineOf: (place) => buildMachineSpec(settings, place),
    daemon: { raft, history, ...(backup === undefined ? {} : { backup: { ...backup, remoteToken: null } }) },
    files: { backupToken: token === null ? null : redact(token.trim()), providerEnv: env === null ? null : redact(env) },
    memberAgents: memberRolesIn(b.plan.configuration).agents,
    cloud: { settings, configuration: b.plan.configuration },
  });
}

async function provision(
  b: Bootstrap,
  settings: CloudSettings,
  identity: Identity,
  made: { readonly node: string; readonly id: InstanceId }[],
): Promise<Did<null>> {
  // Once the cluster is formed, a missing machine has lost its disk. Only the leader may replace it, as a new member.
  if (b.steps.journal.formed) return { result: null, detail: "already there" };
  const resources = await createResources(b, settings, identity.clusterId);
  const joins = await prepareJoins(b, settings, identity);
  const done = new Map<string, string>();
  const report = (node: string, what: string): void => {
    done.set(node, what);
    b.steps.inform([...done].map(([name, words]) => `${name} ${words}`).join(", "));
  };
  const wasCreated = await sideBySide([...identity.nodes.keys()], (at) => ensureMachine(b, settings, joins, at, report, made));
  const besides = resources.length === 0 ? "" : `; with ${resources.map(({ kind }) => kindText(kind)).join(", ")}`;
  return { result: null, detail: `${formatMade(wasCreated)}${spreadText(b)}${besides}` };
}

function spreadText(b: Bootstrap): string {
  const zones = (b.steps.journal.identity?.nodes ?? []).map((node) => node.machine?.zone ?? "");
  const counts = [...new Set(zones)].map((zone) => `${zones.filter((one) => one === zone).length} in ${zone}`);
  return `: ${counts.join(", ")}`;
}

/** A bound on the loop. It takes more tries than there are zones and sizes only when attempts turn out to have been used before. */
const triesMax = 160;

/** Finds or makes the machine of the node at index `at`; true if it was made now. Each attempt is in the journal before it is sent. */
async function ensureMachine(
  b: Bootstrap,
  settings: CloudSettings,
  joins: Joins,
  at: number,
  report: (node: string, what: string) => void,
  made: { readonly node: string; readonly id: InstanceId }[],
): Promise<boolean> {
  const refusals: string[] = [];
  for (let tries = 0; tries < triesMax; tries += 1) {
    const { name: node, machine } = nodeAt(b, at);
    const { zone, size } = machine;
    report(node, `${size} in ${zone}`);
    const asked = await attempt(b.provider.compute.ensure(joins.specOf({ ...machine, node })));
    if ("done" in asked) {
      const { instance, created } = asked.done;
      if (created) made.push({ node, id: instance.id });
      await writeMachine(b, at, { instance: instance.id });
      report(node, created ? "made" : "there");
      return created;
    }
    const { error } = asked;
    // This attempt was used before, so the same place is tried with a new one.
    if (error._tag === "Conflict" && error.kind === "stale") {
      await writeMachine(b, at, nextAttempt(machine));
      continue;
    }
    // A lack of capacity or quota may concern only this zone or family of sizes, so the next place is tried.
    if (error._tag !== "Capacity" && error._tag !== "Quota") throw toFailure(error);
    refusals.push(
      `${size} in ${zone}: ${error.code ?? error.message}${error.requestId === undefined ? "" : ` (${error.requestId})`}`,
    );
    const next = placeAfter(settings, at, { zone, size });
    // After the last place the journal goes back to the first, where the next run begins: by then there may be room.
    await writeMachine(b, at, { ...nextAttempt(machine), ...(next ?? firstPlace(settings, at)) });
    if (next === null) throw error._tag === "Quota" && refusals.length === 1 ? toFailure(error) : noRoom(node, refusals);
  }
  throw new Failure(exit.failed, `${nodeAt(b, at).name}: ${triesMax} attempts came to nothing`, "look at the vendor's console");
}

const noRoom = (node: string, refusals: readonly string[]): Failure =>
  new Failure(
    exit.failed,
    `there is room for ${node} nowhere: ${refusals.join("; ")}`,
    "name more [cloud] zones or other_instance_types for another cluster, or run this again later: it begins at the first place",
  );

/** Records the machines in the log, so that the leader manages them. The fixed request id makes this safe to repeat. */
async function adopt(b: Bootstrap, identity: Identity, api: Api): Promise<void> {
  b.steps.inform(`giving ${counted(identity.nodes.length, "machine")} to the leader`);
  for (const node of identity.nodes) {
    if (typeof node.machine?.instance !== "string") throw new Error(`${node.name} is a member and has no machine`);
    const { attempt: tried, zone, size, instance } = node.machine;
    const command = AdoptInstance.of(node.name, { attempt: tried, zone, size, instance, address: node.address });
    await submit(b, api, command, `bootstrap/${identity.clusterId}/adopt/${node.name}`);
  }
  await recordPublicAddresses(api, b.provider, b.steps.journal);
  warnOfUnkeptResources(b);
}
