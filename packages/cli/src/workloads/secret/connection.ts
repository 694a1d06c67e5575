import type { Api } from "../../base/context/api.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Invocation, Run } from "../../base/terminal/command.ts";
import type { Shell } from "../../base/terminal/shell.ts";

export const withSecrets = (call: Invocation, shell: Shell, use: (api: Api) => Promise<number>): ReturnType<Run> =>
  withFeature("secrets", call, shell, ({ api }) => use(api));
