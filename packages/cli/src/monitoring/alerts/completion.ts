import type { AlertList } from "@aether/core/internal/monitoring/alert/shapes";
import type { RuleList } from "@aether/core/internal/monitoring/alert-rule/routes";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { ReceiverList } from "@aether/core/internal/monitoring/receiver/routes";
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
  const read = <A>(path: string) =>
    connection.api.call<A>("GET", `${path}?consistency=stale`, { timeoutMs }).finally(() => connection.close());
  if (kind === "alert") return (await read<AlertList>(apiPaths.alerts.list)).alerts.map(({ id }) => id);
  const named =
    kind === "receiver"
      ? (await read<ReceiverList>(apiPaths.receivers.list)).receivers
      : (await read<RuleList>(apiPaths.alertRules.list)).rules;
  return named.map(({ name }) => name);
}
