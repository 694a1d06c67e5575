/** The login for one pull of an image. It is looked up as other secrets are, and kept nowhere. */
import { malformedLoginText, parseLogin, type RegistryLogin } from "@aether/core/internal/workloads/secret/registry-login";
import { hasSecretFile, secretsIn } from "./secrets.ts";
import type { SecretSources } from "./task-secrets.ts";

export async function readRegistryLogin(sources: SecretSources, path: string): Promise<RegistryLogin | null> {
  const text = hasSecretFile(sources.folder.path, { path })
    ? secretsIn(sources.folder.path)(path)
    : await fetchText(sources, path);
  const login = text === null ? null : parseLogin(text);
  if (text !== null && login === null) throw new Error(malformedLoginText(path));
  return login;
}

async function fetchText({ fetchSecrets }: SecretSources, path: string): Promise<string | null> {
  const [answer] = (await fetchSecrets?.([path])) ?? [];
  if (answer === undefined) return null;
  if ("value" in answer) return Buffer.from(answer.value, "base64").toString();
  if (answer.isOutage) throw new Error(answer.fault);
  return null;
}
