/** Checks, before any machine is made, that a new cluster will be able to read the secrets of its backup. */
import { join } from "node:path";
import { value as reveal } from "effect/Redacted";
import type { WantedThing } from "@aether/core/internal/cluster/backup-format/thing-files";
import { secrets, type SecretRow } from "@aether/core/internal/workloads/secret/state";
import { deriveCaKey } from "@aether/node/internal/base/pki/cluster-ca";
import { keyIdOf } from "@aether/node/internal/workloads/secrets/seal";
import { secretsFolder } from "../../base/home/home.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Bootstrap } from "../provision/steps.ts";

/** A person may go on without the secrets, as `aether secret reseal` can open them later. */
export async function requireOldSecret(
  { plan, secret, shell }: Pick<Bootstrap, "plan" | "secret" | "shell">,
  oldName: string,
  things: readonly WantedThing[],
): Promise<void> {
  const unreadable = countUnreadable(things, keyIdOf(deriveCaKey(reveal(secret), plan.name)));
  if (unreadable === 0) return;
  const message =
    `the new cluster could not read ${counted(unreadable, "secret")} of the backup, ` +
    "because it lacks the old cluster's secret or name; workloads and volume backups that need them would not work";
  const hint = [
    ...(oldName === plan.name ? [] : [`write under [cluster]: name = "${printable(oldName)}"`]),
    `put the old cluster secret into ${join(secretsFolder(shell.home), "old")}, and write under [security]: cluster_secret = "\${secrets:old}"`,
    "a generated secret is in ~/.aether/clusters/NAME/secret where the old cluster was made, or where `aether cluster destroy` has said",
    "if the old secret is lost, add --without-secrets, and set each secret again",
  ].join("\n      ");
  const answer = shell.inIsTerminal ? await shell.ask(`${message}. Go on without them? [y/N] `) : "no";
  if (!/^y(es)?$/i.test(answer.trim())) throw new Failure(exit.rejected, message, hint);
}

function countUnreadable(things: readonly WantedThing[], keyId: string): number {
  const sealedValues = things.flatMap(({ noun, wanted }) =>
    noun === secrets.name ? ((wanted as Partial<SecretRow> | null)?.sealed ?? []) : [],
  );
  return sealedValues.filter((sealed) => sealed.keyId !== keyId).length;
}
