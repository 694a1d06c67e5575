/** `aether agent token create`. The secret is drawn here, and only its hash goes to the cluster. */
import { roleLabel } from "@aether/core/internal/metal/role/names";
import { joinAddressesOf } from "@aether/core/internal/cluster/agent-protocol/join-addresses";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { makeToken } from "@aether/node/internal/agent/link/keys";
import { clientOf, once, type NodeAnswer } from "../../base/context/api.ts";
import { readCredentials } from "../../base/context/credentials.ts";
import { viewCluster, type MemberView } from "../../base/members/members.ts";
import { parseProfileFlags } from "../../base/nodes/profile.ts";
import { withAgents } from "../../base/nodes/with-agents.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { parseTtl } from "../../base/terminal/span.ts";

export const run: Run = (call, shell) => {
  const uses = call.integer("uses") ?? 1;
  const role = call.text("role-bundle");
  const wanted = {
    ...parseProfileFlags(call, [...call.texts("label"), ...(role === undefined ? [] : [`${roleLabel}=${role}`])]),
    name: call.text("name"),
    ttlMs: parseTtl(call.text("ttl") ?? "1h"),
    uses,
  };
  return withAgents(call, shell, async (connection) => {
    const { api, context } = connection;
    if (role !== undefined && !(await clientOf(api).roleBundles.list()).bundles.some((bundle) => bundle.role === role))
      throw new Failure(
        exit.notFound,
        `the depot has no bundle of the role ${JSON.stringify(role)}`,
        "add one: aether bundle push FILE",
      );
    const { nodes } = await clientOf(api).nodes.list();
    const { text: token, hash } = makeToken(context.cluster.id, (await readCredentials(context)).ca);
    const options = once({ body: { ...wanted, hash } });
    const { id, expires } = (await clientOf(api).agentTokens.create(options)).answer;
    // Asked only now, because the ports for agents open with the first token.
    const byMember = addressesByMember(nodes, (await viewCluster(connection, shell.home)).members);
    const addresses = byMember.flat();
    const first = byMember[0]?.join(",") ?? "HOST:PORT";
    const command = `aether agent join ${first.includes("[") ? `'${first}'` : first} --token ${token}`;
    const words = `token ${id} allows ${counted(uses, "join")} until ${momentText(expires)} UTC. On the host:\n\n  ${command}\n`;
    const bare = chooseBareOutput(call, command, token);
    printResult(call, shell, { id, token, expires, uses, addresses, command }, bare ?? words);
    if (bare === null && call.output !== "json" && addresses.every((address) => isLoopback(parseAddress(address)?.host ?? "")))
      shell.err("note: the members listen on loopback only, so only this computer can join\n");
    return exit.done;
  });
};

/** For scripts, --command prints only the command line and --quiet only the token. Null without either flag. */
function chooseBareOutput(call: Invocation, command: string, token: string): string | null {
  if (call.switched("command")) return command;
  return call.switched("quiet") ? token : null;
}

/** Lower is better. The log's contact lags behind a death, and says nothing of the port for agents. */
function rank({ name, contact, duty }: NodeAnswer, views: readonly MemberView[]): number {
  const view = views.find((member) => member.name === name);
  if (typeof view?.agentFault === "string") return 4;
  return (view?.answers === true ? 0 : 2) + (contact === "reachable" && duty === "on-duty" ? 0 : 1);
}

const addressesByMember = (members: readonly NodeAnswer[], views: readonly MemberView[]): readonly (readonly string[])[] =>
  members
    .toSorted((a, b) => rank(a, views) - rank(b, views))
    .map(joinAddressesOf)
    .filter((addresses) => addresses.length > 0);
