import type { Api } from "../context/api.ts";
import { withFeature } from "../context/with-feature.ts";
import type { Invocation, Run } from "../shell/command.ts";
import type { Shell } from "../shell/shell.ts";

export const withSecrets = (call: Invocation, shell: Shell, use: (api: Api) => Promise<number>): ReturnType<Run> =>
  withFeature("secrets", call, shell, ({ api }) => use(api), 4);
