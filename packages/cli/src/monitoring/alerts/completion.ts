import { clientOf } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export async function completedNames(
  kind: string,
  call: Invocation,
  shell: Shell,
  timeoutMs: number,
): Promise<readonly string[]> {
  const connection = await connect(call, shell);
  const { alerts, receivers, alertRules } = clientOf(connection.api);
  const options = { query: { consistency: "stale" }, timeoutMs } as const;
  try {
    if (kind === "alert") return (await alerts.list(options)).alerts.map(({ id }) => id);
    const named = kind === "receiver" ? (await receivers.list(options)).receivers : (await alertRules.list(options)).rules;
    return named.map(({ name }) => name);
  } finally {
    connection.close();
  }
}
