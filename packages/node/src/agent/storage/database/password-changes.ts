/** Carries out the orders to change a database's password. Nothing is stored: the next agent sets the same password again. */
import { setTimeout as sleep } from "node:timers/promises";
import { listLogins } from "@aether/core/internal/storage/database/logins";
import type { PasswordOrder } from "@aether/core/internal/storage/password-change/view-key";
import type { NodeWorkOptions } from "../../node-work-options.ts";
import { extractSecretText } from "../../workloads/resources/secrets.ts";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { requireValue } from "../backup/secrets.ts";
import { readUser } from "./logins.ts";
import type { Databases, RunningDatabase } from "./ports.ts";

export interface PasswordPorts extends Pick<NodeWorkOptions, "fetchSecrets" | "log"> {
  readonly databases: Pick<Databases, "withServer">;
  /** The agent's own programs and the task's checks log in with the task's secrets. */
  readonly refreshSecrets: (task: Task) => Promise<void>;
}

const retryMs = 2_000;
const attemptMs = 60_000;

/** Resolves with why the database has refused, or null. It tries until the server answers, because only an answer tells which password it has. */
export async function changePassword(ports: PasswordPorts, order: PasswordOrder, signal: AbortSignal): Promise<string | null> {
  for (let lastWhy = ""; ; await sleep(retryMs, undefined, { signal })) {
    try {
      const inTime = AbortSignal.any([signal, AbortSignal.timeout(attemptMs)]);
      return await ports.databases.withServer(order.volume, inTime, async (found) => {
        if (found === null) throw new Error("the server does not answer");
        const refusal = await setAll(ports, found, order);
        if (refusal === null) await ports.refreshSecrets(found.task);
        return refusal;
      });
    } catch (error) {
      signal.throwIfAborted();
      if (reasonOf(error) !== lastWhy) ports.log.warn("password-not-changed", { volume: order.volume, why: reasonOf(error) });
      lastWhy = reasonOf(error);
    }
  }
}

/** Root's comes last, because the agent logs in with that. */
async function setAll(ports: PasswordPorts, found: RunningDatabase, { logins }: PasswordOrder): Promise<string | null> {
  for (const [secret, same] of Map.groupBy(logins, (login) => login.secret)) {
    const variables = same.map(({ variable }) => variable);
    const refusal = await setInServer(found, variables, await fetchPassword(ports, secret));
    if (refusal !== null) return refusal;
  }
  return null;
}

async function fetchPassword({ fetchSecrets }: PasswordPorts, secret: string): Promise<string> {
  const [answer] = (await fetchSecrets?.([secret])) ?? [];
  return extractSecretText({ path: secret }, requireValue(answer, `cannot read the secret ${secret}`));
}

async function setInServer({ engine, server }: RunningDatabase, variables: readonly string[], password: string) {
  const logins = listLogins(server.database.engine, server.environment).filter((each) =>
    variables.includes(each.passwordVariable),
  );
  if (logins.length < variables.length)
    return "the instance runs with other variables than its service has; wait for its release";
  const users = await Promise.all(logins.map((login) => readUser(server, login)));
  const refusal = await engine.setPassword(server, users, password);
  if (refusal === null) return null;
  // An attempt whose receipt was lost, or a person, may have changed the very password with which the agent logs in.
  const environment = { ...server.environment, ...Object.fromEntries(variables.map((name) => [name, password])) };
  const isSet = (await engine.setPassword({ ...server, environment }, users, password)) === null;
  return isSet ? null : refusal.replaceAll(password, "***");
}
