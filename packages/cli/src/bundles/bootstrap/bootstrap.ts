/** `aether node bootstrap HOST --role ROLE` (docs/internals/bundles.md). */
import { roleLabel } from "@aether/core/internal/metal/role/names";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";
import { joinAddressesOf } from "@aether/core/internal/cluster/agent-protocol/join-addresses";
import { loginPattern } from "@aether/core/internal/config/hosts-section";
import type { LauncherEvent } from "@aether/node/internal/agent/bundles/launcher/events";
import { inputKinds } from "@aether/node/internal/agent/bundles/launcher/inputs";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { PushFault } from "@aether/node/internal/bundles/push/fault";
import { pushRole, tokenMs, type PushCluster, type PushRequest } from "@aether/node/internal/bundles/push/push-role";
import { RemoteHost } from "@aether/node/internal/bundles/push/remote-host";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { parseProfileFlags } from "../../base/nodes/profile.ts";
import { onHosts, ownLogins } from "../../base/provider/hosts-access.ts";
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
    report: (text: string) => progress.inform(printable(text)),
  };
  const bootstrap = async (connection: Connection): Promise<void> => {
    const request: PushRequest = {
      ...inputs,
      reference: checkReference(call.text("role") ?? ""),
      joinWithinMs: waiting.withinMs,
      onProgress: (_phase, text) => waiting.report(text),
      onEvent: (event) => showEvent(event, progress),
    };
    const push = () => pushRole(new RemoteHost(logins, login), clusterOf(connection, call), request);
    const { node: name, sentBytes, result } = await onHosts(push).catch(throwAsFailure);
    const { role, installed } = await awaitReport(connection.api, name, waiting);
    progress.end();
    const words = printable(`node ${name} is on duty, with ${role} ${installed?.version ?? ""}`);
    printResult(call, shell, { node: name, role, installed, sentBytes, steps: result.steps }, words);
  };
  try {
    return await untilInterrupted(shell, () => withDepot(call, shell, bootstrap));
  } finally {
    progress.end();
    await logins.close();
  }
};

type Inputs = Pick<PushRequest, "settings" | "secrets">;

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

function throwAsFailure(error: unknown): never {
  if (!(error instanceof PushFault)) throw error;
  const logged = error.unitLog.length === 0 ? "" : `; its log ends with: ${error.unitLog.slice(-3).join(" | ")}`;
  throw new Failure(exit[error.kind], printable(`${error.message}${logged}`), printable(error.hint));
}

function clusterOf(connection: Connection, call: Invocation): PushCluster {
  const client = clientOf(connection.api);
  return {
    id: connection.context.cluster.id,
    // For a role without a version, what the host would pull: so no version that is on trial, or has failed it.
    async openBundle(node) {
      const body = { reference: call.text("role") ?? "", node, ...parseProfileFlags(call, call.texts("label")) };
      return openDepotBundle(connection, (await client.nodeRoles.plan({ body })).id);
    },
    readSigners: async () => (await client.signers.get()).policy,
    findRke2Cluster: async (role) =>
      (await client.rke2.list()).clusters.find(({ serverRole, agentRoles }) => [serverRole, ...agentRoles].includes(role))?.name,
    invite: (role) => invite(connection, call, role),
    giveRole: (node, role) => client.agents.label(node, once({ body: { labels: { [roleLabel]: role } } })),
  };
}

async function invite({ api, context }: Connection, call: Invocation, role: string): ReturnType<PushCluster["invite"]> {
  const client = clientOf(api);
  const addresses = (await client.nodes.list()).nodes.flatMap(joinAddressesOf);
  const { text, hash } = makeToken(context.cluster.id, (await readCredentials(context)).ca);
  const profile = parseProfileFlags(call, [...call.texts("label"), `${roleLabel}=${role}`]);
  const body = { ...profile, name: call.text("name"), ttlMs: tokenMs, uses: 1, hash };
  const { id } = (await client.agentTokens.create(once({ body }))).answer;
  return { token: text, addresses, revoke: () => client.agentTokens.revoke(id, once()) };
}

function showEvent(event: LauncherEvent, progress: ReturnType<typeof follow>): void {
  if (event.type === "staging") progress.inform("verifying the blobs");
  if (event.type === "step") progress.printLine(printable(`${event.kind}: ${event.text}`));
  if (event.type === "undone") progress.printLine(printable(`${event.kind}: undone`));
  if (event.type === "note") progress.printLine(printable(event.text));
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
