/** Calls by method and path. The commands now use the typed client. */
import type { Invocation } from "@aether/cli/internal/base/terminal/command";
import { readQuery } from "@aether/cli/internal/base/terminal/stale";
import { checkReference } from "@aether/cli/internal/workloads/artifact/artifacts";
import { apiPaths } from "@aether/core/internal/api/client-paths";
import { once, withQuery, type Api, type CallOptions, type Written } from "@aether/cli/internal/base/context/api";

export const post = (api: Api, path: string, options: CallOptions = {}): Promise<Written> =>
  api.call("POST", path, once(options));
export const postBody = (api: Api, path: string, body: object): Promise<Written> => post(api, path, { body });
export const artifactPath = (reference: string): string => apiPaths.artifacts.get(checkReference(reference));
export const consistencyOf = (call: Invocation): string => `consistency=${readQuery(call).consistency}`;
export const queryOf = (parameters: Parameters<typeof withQuery>[1]): string => withQuery("", parameters) || "?";
