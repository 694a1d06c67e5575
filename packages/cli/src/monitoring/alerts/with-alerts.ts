import type { Api } from "../../base/context/api.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

type Use = (api: Api, call: Invocation, shell: Shell) => Promise<number>;

/** Makes a command of `use`, for a cluster that supports alerts. `use` is exposed so that a test can run it without a connection. */
export function withAlerts(use: Use): Run & { readonly use: Use } {
  const run: Run = (call, shell) => withFeature("alerts", call, shell, ({ api }) => use(api, call, shell), "alerts");
  return Object.assign(run, { use });
}
