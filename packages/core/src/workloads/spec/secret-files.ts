/** The files that neither the command nor the dashboard packs with a folder if git ignores them. */

/** `.env` itself is packed only if the user has asked for that. */
const passwordsName = /.\.env$|^\.(?:netrc|pgpass|git-credentials)$/;
const keyName = /\.(?:key|pem|json)$|^id_|_key$/;
/** A line of Base64 must follow, because a bundled program may only look for such a heading. JSON escapes the line break. */
const privateKeyText = /-----BEGIN [A-Z ]*PRIVATE KEY-----(?:\s|\\[rn])+[\w+/]/;
const keyBytesMax = 64 * 1_024;
/** Libraries come with keys for their own tests. */
const libraryPath = /(?:^|\/)(?:node_modules|vendor|\.?venv|site-packages)\//;

/** `path` is that of a plain file within the folder. */
export async function holdsSecret(path: string, bytes: number, readText: () => Promise<string>): Promise<boolean> {
  if (bytes === 0 || libraryPath.test(path)) return false;
  const name = path.slice(path.lastIndexOf("/") + 1);
  if (passwordsName.test(name)) return true;
  return keyName.test(name) && bytes <= keyBytesMax && privateKeyText.test(await readText());
}

export const ignoredSecretFault = (path: string, ignoreFilePath: string) => ({
  message: `git ignores ${path}, which holds a secret, and the cluster's viewers could read it`,
  hint: `name it in ${ignoreFilePath}; if the workload needs it, store it: aether secret set NAME -`,
});
