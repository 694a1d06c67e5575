import type { Api } from "../../base/context/api.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Makes a command of `use`, which gets a connection. A cluster below feature level 4 is reported as too old for services. */
export const withServices =
  (use: (api: Api, call: Invocation, shell: Shell) => Promise<number>): Run =>
  (call, shell) =>
    withFeature("services", call, shell, ({ api }) => use(api, call, shell), "names");
