import { withConnection } from "../../base/context/connection.ts";
import type { Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

/** Makes a command of `use`, which gets a connection. */
export const withServices =
  (use: (api: Api, call: Invocation, shell: Shell) => Promise<number>): Run =>
  (call, shell) =>
    withConnection(call, shell, ({ api }) => use(api, call, shell));
