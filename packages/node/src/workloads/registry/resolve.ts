/** A member turns an image's tag into a digest, with the login that the cluster keeps for the workload's tenant. */
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { loginPath, malformedLoginText, parseLogin } from "@aether/core/internal/workloads/secret/registry-login";
import type { MemberSecrets } from "../secrets/service.ts";
import { pinReference, withRegistry, type Login, type Logins } from "./client.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import { parseImageName } from "./reference.ts";

type Secrets = Pick<MemberSecrets, "forAgent">;

/** "host/repository:tag" → "host/repository@sha256:…". Throws an InputFault. */
export async function resolveImage(
  secrets: Secrets,
  name: string,
  tenant: string | null | undefined,
  signal: AbortSignal,
): Promise<string> {
  const image = parseImageName(name);
  return pinReference(image, loginsFor(secrets, image.host, tenant), signal);
}

/** Throws an InputFault. */
export async function readImageSettings(
  secrets: Secrets,
  name: string,
  tenant: string | null | undefined,
  signal: AbortSignal,
): Promise<ImageSettings> {
  const image = parseImageName(name);
  const logins = loginsFor(secrets, image.host, tenant);
  return withRegistry(image, logins, async (registry) => registry.settings(image.digest ?? (await registry.digest())), signal);
}

/** Whether the registry still has "host/repository@sha256:…". Throws an InputFault if it does not tell. */
export async function hasImage(secrets: Secrets, reference: string, tenant: string | undefined): Promise<boolean> {
  const image = parseImageName(reference);
  return withRegistry(image, loginsFor(secrets, image.host, tenant), (registry) => registry.hasManifest());
}

function loginsFor(secrets: Secrets, host: string, tenant: string | null | undefined): Logins {
  const path = loginPath(host, tenant);
  return { find: () => readLogin(secrets, path), remedy: `aether secret set ${path} -` };
}

/** Null if the cluster has none. It is read as for a node, so a member and the nodes agree on it. */
export async function readLogin(secrets: Secrets, path: string): Promise<Login | null> {
  const [answer] = await secrets.forAgent([{ path }]);
  if (answer === undefined || "fault" in answer) {
    if (answer?.isOutage === true) throw new InputFault(answer.fault, "try again", "failed");
    return null;
  }
  const login = parseLogin(Buffer.from(answer.value, "base64").toString());
  if (login === null) throw new InputFault(malformedLoginText(path), `aether secret set ${path} -`, "failed");
  return { basic: Buffer.from(`${login.username}:${login.password}`).toString("base64"), source: `the secret ${path}` };
}
