import { isCloud, type Provider } from "@aether/core/internal/kernel/grammar";
import { loginIdOf } from "@aether/core/internal/kernel/person";
import { revokedTokensMax, type RevokedTokens } from "@aether/core/internal/identity/operator/tokens";
import { clientOf, once } from "../../base/context/api.ts";
import { membersBehind } from "../../base/members/lagging.ts";
import { connect, type Connection } from "../../base/context/connection.ts";
import { checkedQualifiedName } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { changeOperators, readLogins, readOperators } from "./record.ts";
import { warnOfSuspendedRules } from "./suspended-rules.ts";
import { orNull } from "../../base/placement/read.ts";

/** `aether operator revoke NAME`: done when the entry is committed; says which members were not seen to apply it. */
export const run: Run = async (call, shell) => {
  const connection = await connect(call, shell);
  try {
    const name = await resolveOperatorName(call.arg("name"), connection, shell.home);
    const login = loginIdOf(name);
    const options = once({ body: { reason: call.text("reason") } });
    const { operators, logins } = clientOf(connection.api);
    const revoke = () => (login === undefined ? operators.revoke(name, options) : logins.revoke(login, options));
    const { index, changed, answer } = await changeOperators(connection, shell.home, revoke);
    const { agentTokens = [], imageTokens = [] } = (answer ?? {}) as Partial<RevokedTokens>;
    const pending = await membersBehind(connection, shell.home, index);
    const what = changed ? `revoked ${name} at index ${index}` : `${name} was revoked already`;
    const where = pending.length === 0 ? "every member refuses the certificate" : `not confirmed by ${pending.join(", ")}`;
    printResult(
      call,
      shell,
      { name, index, changed, pending, agentTokens, imageTokens },
      [`${what}; ${where}`, ...tokenLine("join", agentTokens), ...tokenLine("image", imageTokens)].join("\n"),
    );
    if (imageTokens.length > 0)
      shell.err("note: images with these tokens install nothing any more; see: aether image build --help\n");
    if (agentTokens.length + imageTokens.length === revokedTokensMax)
      shell.err("warning: they may have more tokens; run this again\n");
    const added = await stillAddedBy(name, connection, shell.home);
    if (added.length > 0) shell.err(`note: ${name} has added ${added.join(", ")}, who keep their access until you revoke them\n`);
    await warnOfSuspendedRules(connection.api, shell);
    const cluster = await orNull(clientOf(connection.api).cluster.get());
    if (cluster !== null && isCloud(cluster.provider as Provider))
      shell.err(`note: if they have credentials for ${cluster.provider}, withdraw those too: they lead to the cluster secret\n`);
    if (login !== undefined)
      shell.err("note: they can log in again while the provider has them in a group with a role, or a trust rule admits them\n");
    if (pending.length > 0) shell.err("note: a member that is down or cut off learns of it when it catches up\n");
    return exit.done;
  } finally {
    connection.close();
  }
};

const tokenLine = (kind: string, ids: readonly string[]): readonly string[] =>
  ids.length === 0 ? [] : [`revoked their ${kind} tokens: ${ids.join(", ")}`];

/**
 * The valid operators whom `name` has added. They are not revoked too, since the first operator has added everybody. A failed read is
 * ignored: the revocation has succeeded.
 */
async function stillAddedBy(name: string, connection: Connection, home: string): Promise<readonly string[]> {
  const { operators } = await readOperators(connection, home).catch(() => ({ operators: [] }));
  return operators.flatMap((each) =>
    each.addedBy === name && each.revoked === null && Date.now() < each.until ? each.name : [],
  );
}

/** The name in a certificate. An account at the provider stands for its logins, unless a person on record has that name. */
async function resolveOperatorName(given: string, connection: Connection, home: string): Promise<string> {
  if (loginIdOf(given) !== undefined) return given;
  const fold = (text: string): string => text.normalize().toLowerCase();
  const names = (await readLogins(connection)).filter(({ account }) => fold(account) === fold(given)).map(({ name }) => name);
  // A tenant's name has no dot.
  if (names[0] === undefined && /@.*\./.test(given))
    throw new Failure(exit.notFound, `${JSON.stringify(given)} is not logged in`, "aether operator list shows who is");
  if (names[0] === undefined) return checkedQualifiedName(given);
  if ((await readOperators(connection, home)).operators.some(({ name }) => name === given)) return given;
  if (new Set(names.map(loginIdOf)).size === 1) return names[0];
  throw usage("several accounts have that name", `choose one of ${[...new Set(names)].join(", ")}`);
}
