/** Gives the cluster the secrets that a setting names and that it lacks, so that they need no commands of their own. */
import { replaceReferences, secretVariable } from "@aether/core/internal/config/references";
import { repositorySecretsOf } from "@aether/core/internal/workloads/spec/backup";
import { parseDefaultPolicy } from "@aether/core/internal/workloads/spec/default-backup";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import { referenceSources } from "../../base/pki/cluster-secret.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readUnseen } from "./value.ts";

/** A value comes from the environment, the secrets folder or the terminal. No secret is overwritten. Returns the paths that stay missing. */
export async function provideSecrets(api: Api, shell: Shell, paths: readonly string[]): Promise<readonly string[]> {
  if (paths.length === 0) return [];
  const { secrets } = await clientOf(api).secrets.list();
  const { stores } = await clientOf(api).secretStores.list();
  const isKnown = (path: string): boolean =>
    secrets.some(({ name }) => name === path) || stores.some(({ prefix }) => path.startsWith(prefix));
  const missing: string[] = [];
  for (const path of new Set(paths.filter((each) => !isKnown(each)))) {
    const value = await findValue(shell, path);
    if (value.length === 0) {
      missing.push(path);
      continue;
    }
    await clientOf(api).secrets.set(path, once({ body: { base64: value.toString("base64") } }));
    shell.err(`secret ${path} is now stored in the cluster\n`);
  }
  return missing;
}

export async function provideRepositorySecrets(api: Api, shell: Shell, configuration: unknown): Promise<void> {
  const paths = repositorySecretsOf(parseDefaultPolicy(configuration).policy, null);
  for (const path of await provideSecrets(api, shell, paths))
    shell.err(
      `warning: [volume_backup] makes no backup without the secret ${path}; ` +
        `set ${secretVariable(path)} and run this again, or: aether secret set ${path} -\n`,
    );
}

async function findValue(shell: Shell, path: string): Promise<Buffer> {
  const { text } = replaceReferences(`\${secrets:${path}}`, referenceSources(shell));
  if (text !== "" || !shell.inIsTerminal) return Buffer.from(text);
  shell.err(`the cluster has no secret ${path} yet; `);
  return readUnseen(shell);
}
