/** What a restore says about the secrets that go with its data. */
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { SecretOutcome } from "@aether/core/internal/storage/job/shapes";
import type { Api } from "../../base/context/api.ts";
import { lookUpFullNames } from "../../base/names/lookup.ts";
import { momentText } from "../../base/terminal/moment.ts";

type Restored = Pick<JobShown, "volume" | "volumeName" | "outcome">;

/** Of the jobs that restore several volumes, only the last one sets the secret. Settings are left to {@link formatSettingAdvice}. */
export async function formatRestoredSecrets(api: Api, jobs: readonly Restored[]): Promise<string> {
  const all = jobs.flatMap(({ outcome: { secrets = [] } }) => secrets.filter(({ state }) => state !== "setting"));
  const nameOf = await lookUpFullNames(
    api,
    "volume",
    all.flatMap((secret) => (secret.state === "waiting" ? secret.volume : [])),
  );
  const restored = all.filter(({ state }) => state === "restored");
  const lastOfEach = new Map([...all, ...restored].map((secret) => [secret.path, secret]));
  return Array.from(lastOfEach.values(), (secret) => formatSecret(secret, nameOf)).join("");
}

/** For data that does not serve. Only its name has made a value a setting, so it may be a key after all. */
export function formatSettingAdvice(jobs: readonly Restored[]): string {
  const lines = new Map<string, string>();
  for (const { volume, volumeName = volume, outcome } of jobs)
    for (const secret of outcome.secrets ?? []) {
      if (secret.state !== "setting") continue;
      const { path, at } = secret;
      const had = at === undefined ? "may have had" : "had";
      const fact = `the setting ${path} stays, and ${had} another value at the time of the data in ${volumeName}`;
      lines.set(path, `${fact}; if that data needs it: ${adviseOnSetting(path, at)}\n`);
    }
  return [...lines.values()].join("");
}

function formatSecret(secret: SecretOutcome, nameOf: (volume: string) => string): string {
  const { path } = secret;
  if (secret.state === "restored") return `the secret ${path} has the value of the restored data now\n`;
  if (secret.state === "shared")
    return (
      `warning: the restored data has another value of the secret ${path}, which stays because another application names it too; ` +
      `give each application a secret of its own, and restore again\n`
    );
  if (secret.state === "waiting")
    return (
      `warning: the restored data has another value of the secret ${path}, which stays because ${nameOf(secret.volume)} holds it too; ` +
      `restore that volume from the same source: aether volume restore ${nameOf(secret.volume)}\n`
    );
  return `warning: the restored data came without its value of the secret ${path}; if that value was another: aether secret set ${path} -\n`;
}

function adviseOnSetting(path: string, at: number | undefined): string {
  if (at === undefined) return "put the earlier value into your project, and deploy";
  return `aether backup restore --at '${momentText(at)}' --only secret/${path}`;
}
