/** Asks registries from this computer, with the logins of podman and Docker. All throw a Failure. */
import { loginPath } from "@aether/core/internal/workloads/secret/registry-login";
import { inTenant } from "@aether/core/internal/workloads/spec/secrets";
import { pinReference, withRegistry, type Logins } from "@aether/node/internal/workloads/registry/client";
import { InputFault } from "@aether/node/internal/base/process/input-fault";
import type { ImageReference } from "@aether/node/internal/workloads/registry/reference";
import { clientOf, type Api } from "../../base/context/api.ts";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { findLogin } from "./login.ts";
import { parseReference } from "./reference.ts";

const ownLogins = (image: ImageReference, env: NodeJS.ProcessEnv): Logins => ({
  find: () => findLogin(image, env),
  remedy: `podman login ${image.host}`,
});

/** "host/repository:tag" → "host/repository@sha256:…". */
export async function pinImage(name: string, env: NodeJS.ProcessEnv): Promise<string> {
  const image = parseReference(name);
  return pinReference(image, ownLogins(image, env)).catch(throwAsFailure);
}

/** The same for a workload of this tenant. Where this computer has no login or no way to the registry, a member asks with the cluster's. */
export async function pinWorkloadImage(name: string, tenant: string | undefined, api: Api, shell: Shell): Promise<string> {
  const image = parseReference(name);
  const path = loginPath(image.host, tenant);
  const remedy = `aether secret set ${path} -`;
  const hasClusterLogin = async (): Promise<boolean> => {
    const { secrets } = await clientOf(api).secrets.list({ query: { tenant } });
    // A tenant's people see their secrets without the prefix.
    return secrets.some((one) => [one.name, inTenant(one.name, tenant)].includes(path));
  };
  let isLoggedIn = false;
  const find = () => findLogin(image, shell.env).then((login) => ((isLoggedIn = login !== null), login));
  const reference = await pinReference(image, { find, remedy }).catch(async (error: unknown) => {
    if (!(error instanceof InputFault)) throw error;
    isLoggedIn = false;
    try {
      return (await clientOf(api).images.resolve({ query: { image: name, tenant }, timeoutMs: 30_000 })).reference;
    } catch (refusal) {
      // The member's reason counts only if it had a login to try.
      if (await hasClusterLogin().catch(() => false)) throw refusal;
      return throwAsFailure(error);
    }
  });
  if (isLoggedIn && !(await hasClusterLogin().catch(() => true)))
    shell.err(`${printable(`note: nodes do not get your login for ${image.host}; if the image is private: ${remedy}`)}\n`);
  return reference;
}

/** The URL below which an image's parts are, as `manifests/DIGEST` and `blobs/DIGEST`. Only a registry on this computer is asked. */
export const findRepository = (image: ImageReference): Promise<string> =>
  withRegistry(image, ownLogins(image, {}), (registry) => registry.locate()).catch(throwAsFailure);

/** The headers for a request below that URL. A token in them may last only minutes. */
export const authorizePull = (image: ImageReference, env: NodeJS.ProcessEnv): Promise<Readonly<Record<string, string>>> =>
  withRegistry(image, ownLogins(image, env), (registry) => registry.headers()).catch(throwAsFailure);
