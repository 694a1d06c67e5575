/** Writes to any path. The commands now use the typed client. */
import type { Api, CallOptions, Written } from "@aether/cli/internal/base/context/api";
import { once } from "@aether/cli/internal/base/context/client";

export const post = (api: Api, path: string, options: CallOptions = {}): Promise<Written> =>
  api.call("POST", path, once(options));
export const postBody = (api: Api, path: string, body: object): Promise<Written> => post(api, path, { body });
