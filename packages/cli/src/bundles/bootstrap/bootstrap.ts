/** `aether node bootstrap HOST --role ROLE` (docs/internals/bundles/claim.md#pushing-a-role). */
import { roleLabel } from "@aether/core/internal/bundles/catalogue/names";
import type { RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";
import { agentAddressOf } from "@aether/core/internal/cluster/agent-protocol/endpoint";
import { loginPattern } from "@aether/core/internal/config/hosts-section";
import { formatSigners } from "@aether/node/internal/agent/bundles/launcher/admit";
import { exitCodeOf, type LauncherEvent } from "@aether/node/internal/agent/bundles/launcher/events";
import { inputKinds } from "@aether/node/internal/agent/bundles/launcher/inputs";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import type { BundleSource } from "@aether/node/internal/host/role-bundle/source";
import { verifyIndex } from "@aether/node/internal/host/role-bundle/trust";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { parseProfileFlags } from "../../base/nodes/profile.ts";
import { ownLogins } from "../../base/provider/hosts-access.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { untilInterrupted } from "../../base/terminal/interrupt.ts";
import { printable } from "../../base/terminal/printable.ts";
import { follow } from "../../base/terminal/progress.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath, readTextFile } from "../../base/terminal/text-file.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { openDepotBundle } from "../depot/depot-source.ts";
import { checkReference, withDepot } from "../depot/with-depot.ts";
import { chooseVerb, type Push } from "./choose-verb.ts";
import { RemoteHost, type HostFacts } from "./remote-host.ts";
import type { Invitation, Launch } from "./scripts.ts";

/** It is made first, so that the cluster refuses a wrong name or label before the host is changed; and revoked after a failure. */
const tokenMs = 6 * 3_600_000;

export const run: Run = async (call, shell) => {
  const login = call.arg("host");
  if (!loginPattern.test(login))
    throw usage(
      "HOST is not [USER@]HOST or ssh://[USER@]HOST:PORT",
      "for example: aether node bootstrap admin@10.0.0.21 --role gnb",
    );
  const inputs = await readInputs(call);
  const progress = follow(shell);
  const logins = ownLogins(shell.env);
  const waiting = {
    withinMs: Math.ceil(call.duration("timeout") ?? 600_000),
    report: (text: string) => progress.say(printable(text)),
  };
  const bootstrap = async (connection: Connection): Promise<void> => {
    const host = new RemoteHost(logins, login);
    const facts = await host.readFacts();
    const hasJoined = facts("cluster").length > 0;
    const source = await openDepotBundle(connection, await chooseBundle(connection.api, call, facts));
    const push = { ...inputs, reference: call.text("role") ?? "", isBareNode: hasJoined && facts("bundle").length === 0 };
    refuseUnfit(facts, source.index, connection, login);
    const launch = await prepareLaunch(connection.api, source, push);
    const install = async (invitation: Invitation | null) => {
      const sent = await host.send(source, facts, waiting.report);
      const launched = await host.launch(launch, (event) => showEvent(event, progress));
      if (launched.error !== undefined) {
        if (launched.error.reason === "digest") await host.clean();
        const code = exitCodeOf[launched.outcome] === exit.rejected ? exit.rejected : exit.failed;
        throw new Failure(code, printable(`${login}: ${launched.error.message}`), printable(launched.error.hint));
      }
      waiting.report("joining the cluster");
      return { bytes: sent, result: launched, name: await host.join(invitation, waiting.withinMs) };
    };
    const { bytes, result, name } = await (hasJoined ? install(null) : withToken(connection, call, source.index.role, install));
    const labels = { [roleLabel]: source.index.role };
    if (hasJoined) await clientOf(connection.api).agents.label(name, once({ body: { labels } }));
    await host.clean();
    const { role, installed } = await awaitReport(connection.api, name, waiting);
    progress.end();
    const words = printable(`node ${name} is on duty, with ${role} ${installed?.version ?? ""}`);
    printResult(call, shell, { node: name, role, installed, sentBytes: bytes, steps: result.steps }, words);
  };
  try {
    return await untilInterrupted(shell, () => withDepot(call, shell, bootstrap));
  } finally {
    progress.end();
    await logins.close();
  }
};

type Inputs = Pick<Launch, "settings" | "secrets">;

async function readInputs(call: Invocation): Promise<Inputs> {
  const split = (flag: string, kind: string) =>
    call.texts(flag).map((word): [string, string] => {
      const [, name = "", value = ""] = /^([^=]*)=(.*)$/s.exec(word) ?? [];
      const known = Object.keys(inputKinds).filter((one) => inputKinds[one] === kind && one !== "join-token");
      if (!known.includes(name))
        throw usage(`--${flag} names no input of the launcher`, `write NAME=…, with one of: ${known.join(", ")}`);
      return [name, value];
    });
  const secrets = split("secret", "secret").map(
    async ([name, file]) => [name, await readTextFile(homePath(file), { what: name, bytesMax: 4_096 })] as const,
  );
  return { settings: split("set", "plain").map((pair) => pair.join("=")), secrets: await Promise.all(secrets) };
}

/** For a role without a version, what the host would pull: so no version that is on trial, or has failed it. */
async function chooseBundle(api: Api, call: Invocation, facts: HostFacts): Promise<string> {
  const reference = checkReference(call.text("role") ?? "");
  const [node] = facts("node");
  const body = { reference, node, ...parseProfileFlags(call, call.texts("label")) };
  return (await clientOf(api).nodeRoles.plan({ body })).id;
}

async function prepareLaunch(api: Api, source: BundleSource, push: Omit<Push, "index" | "rke2Cluster">): Promise<Launch> {
  const { index } = source;
  const { settings, secrets } = push;
  const { policy } = await clientOf(api).signers.get();
  if (policy === null) throw new Failure(exit.rejected, "the cluster has no signers", "aether cluster signer set FILE");
  const fault = verifyIndex(source, policy, Date.now());
  if (fault !== null) throw new Failure(exit.rejected, fault, "then push it again");
  const { clusters } = await clientOf(api).rke2.list();
  const rke2Cluster = clusters.find(({ serverRole, agentRoles }) => [serverRole, ...agentRoles].includes(index.role))?.name;
  return { verb: chooseVerb({ ...push, index, rke2Cluster }), index, signers: formatSigners(policy), settings, secrets };
}

/** The launcher checks the rest, but cannot run on another processor. */
function refuseUnfit(facts: HostFacts, { role, requires }: RoleIndex, { context }: Connection, login: string): void {
  const refuse = (why: string, hint: string) => new Failure(exit.rejected, `${login} ${why}`, hint);
  const has = [...facts("system"), ...facts("architecture")].join(" ");
  const needs = `${requires.os.id} ${requires.os.codename} ${requires.architecture}`;
  if (has !== needs) throw refuse(`runs ${has}, and ${role} is built for ${needs}`, "build the role for that system");
  if (facts("installed").length > 0)
    throw refuse("has a node of a cluster on hosts", "give a node its role by a host deployment: docs/guides/bundles/depot.md");
  if (facts("cluster").some((id) => id !== context.cluster.id))
    throw refuse("is a node of another cluster", "run there: sudo aether agent leave");
}

async function withToken<A>(
  { api, context }: Connection,
  call: Invocation,
  role: string,
  use: (invitation: Invitation) => Promise<A>,
): Promise<A> {
  const client = clientOf(api);
  const addresses = (await client.nodes.list()).nodes.flatMap(({ address, left }) =>
    address === null || left ? [] : agentAddressOf(address),
  );
  const { text, hash } = makeToken(context.cluster.id, (await readCredentials(context)).ca);
  const profile = parseProfileFlags(call, [...call.texts("label"), `${roleLabel}=${role}`]);
  const body = { ...profile, name: call.text("name"), ttlMs: tokenMs, uses: 1, hash };
  const { id } = (await client.agentTokens.create(once({ body }))).answer;
  return use({ token: text, addresses }).catch(async (error: unknown) => {
    await client.agentTokens.revoke(id, once()).catch(() => {});
    throw error;
  });
}

function showEvent(event: LauncherEvent, progress: ReturnType<typeof follow>): void {
  if (event.type === "staging") progress.say("verifying the blobs");
  if (event.type === "step") progress.tell(printable(`${event.kind}: ${event.text}`));
  if (event.type === "undone") progress.tell(printable(`${event.kind}: undone`));
  if (event.type === "note") progress.tell(printable(event.text));
}

/** Success is what the node's own agent reports. */
function awaitReport(
  api: Api,
  node: string,
  waiting: { withinMs: number; report: (text: string) => void },
): Promise<NodeRoleAnswer> {
  const hint = `its agent goes on by itself; see: aether bundle status ${node}`;
  let steps = 0;
  return waitFor<NodeRoleAnswer>({ ...waiting, what: `${node} reports its role`, everyMs: 500, hint }, async () => {
    const seen = await clientOf(api)
      .nodeRoles.get(node)
      .catch((error: unknown) => {
        if (error instanceof Failure && (error.reason === "not_found" || isOutage(error))) return error;
        throw error;
      });
    if (seen instanceof Failure) return { waiting: seen.message };
    if (seen.state === "failed")
      throw new Failure(exit.failed, printable(`${node} has not installed its role: ${seen.why}`), hint);
    if (seen.state === "installed") return { ready: seen };
    const advanced = seen.steps.length > steps;
    steps = seen.steps.length;
    return { waiting: [seen.state, seen.why || (seen.steps.at(-1)?.step ?? [])].flat().join(": "), advanced };
  });
}
