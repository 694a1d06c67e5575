import type { Api } from "../../base/context/api.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { withConnection } from "../../base/context/connection.ts";

export const withSecrets = (call: Invocation, shell: Shell, use: (api: Api) => Promise<number>): ReturnType<Run> =>
  withConnection(call, shell, ({ api }) => use(api));
