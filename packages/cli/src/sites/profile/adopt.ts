/** `aether site profile adopt`. */
import { parseSignature, splitSignatures } from "@aether/core/internal/identity/signature/sshsig";
import type { ProfilePlan } from "@aether/core/internal/sites/profile/routes";
import { clientOf, once } from "../../base/context/api.ts";
import { withConnection, type Connection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { confirm } from "../../base/terminal/confirm.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readLines } from "../../base/terminal/text-file.ts";
import { loadProfile } from "./files.ts";
import { deviationLines } from "./show.ts";

/** The member asks the nodes up to three times. */
const timeoutMs = 30_000;

export const run: Run = async (call, shell) => {
  const path = call.arg("file");
  const given = call.texts("signature");
  const { text } = await loadProfile(path);
  const signatures = (await Promise.all((given.length > 0 ? given : [`${path}.sig`]).map(readSignatures))).flat();
  const adopt = async ({ api, context }: Connection): Promise<void> => {
    const { siteProfile } = clientOf(api);
    const plan = await siteProfile.plan({ body: { text, signatures }, timeoutMs });
    if (call.switched("dry-run")) return printResult(call, shell, plan, planText(plan));
    const what = `version ${plan.version} of ${plan.name}`;
    const digest = call.text("digest")?.toLowerCase();
    if (!plan.isAdopted) {
      shell.err(`${planText(plan)}\n`);
      await confirm(shell, `${context.cluster.name} adopts ${what}`, call.switched("yes") || digest !== undefined);
    }
    const body = { text, signatures, digest: digest ?? plan.digest };
    const { index, changed } = await siteProfile.adopt(once({ body, timeoutMs }));
    const outcome = plan.isAdopted ? `has ${what} already${changed ? ", now with these signatures" : ""}` : `has adopted ${what}`;
    printResult(call, shell, { ...plan, isAdopted: true, index, changed }, `${context.cluster.name} ${outcome}`);
  };
  await withConnection(call, shell, adopt);
  return exit.done;
};

async function readSignatures(path: string): Promise<readonly string[]> {
  const hint = "sign the profile: aether site profile sign FILE --key KEY";
  const blocks = splitSignatures(await readLines(path, { what: "the signatures", hint }));
  if (blocks.length === 0) throw usage(`${path} holds no SSH signature`, hint);
  return blocks.map((block) => {
    const signature = parseSignature(block);
    if (typeof signature === "string") throw usage(`${path} has a signature that cannot be used: ${signature}`, hint);
    return signature.compact;
  });
}

function planText({ name, version, signedBy, changes, deviations, digest, isAdopted }: ProfilePlan): string {
  const lines = changes.map(({ key, from, to }) => {
    if (from === null) return `  + ${key} = ${to}`;
    return to === null ? `  - ${key} = ${from}` : `  ~ ${key}: ${from} -> ${to}`;
  });
  return [
    `version ${version} of ${name}, signed by ${signedBy.join(", ")}${isAdopted ? ", is adopted already" : ""}`,
    ...lines,
    ...deviationLines(deviations, "the site would deviate"),
    `digest ${digest}`,
  ]
    .map(printable)
    .join("\n");
}
