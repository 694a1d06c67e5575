/** A member turns an image's tag into a digest, with the login that the cluster keeps for the workload's tenant. */
import { loginPath, malformedLoginText, parseLogin } from "@aether/core/internal/workloads/secret/registry-login";
import type { MemberSecrets } from "../secrets/service.ts";
import { pinReference, type Login } from "./client.ts";
import { InputFault } from "../../base/process/input-fault.ts";
import { parseImageName } from "./reference.ts";

type Secrets = Pick<MemberSecrets, "forAgent">;

/** "host/repository:tag" → "host/repository@sha256:…". Throws an InputFault. */
export async function resolveImage(
  secrets: Secrets,
  name: string,
  tenant: string | null | undefined,
  signal?: AbortSignal,
): Promise<string> {
  const image = parseImageName(name);
  const path = loginPath(image.host, tenant);
  return pinReference(image, { find: () => readLogin(secrets, path), remedy: `aether secret set ${path} -` }, signal);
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
