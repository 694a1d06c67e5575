/** Whether a bundle may be used on this host: its signatures, and its place after the installed one. */
import { formatSigner, parseAllowedSigners } from "../../../host/allowed-signers.ts";
import type { SignerPolicy } from "@aether/core/internal/identity/signature/signer-policy";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import type { BundleSource } from "../../../host/role-bundle/source.ts";
import { verifyIndex } from "../../../host/role-bundle/trust.ts";
import { bundleText, LauncherFault, type Verb } from "./events.ts";
import { statePath, type KeptBundle } from "./state.ts";

/** An `allowed_signers` file, which ssh-keygen reads too. A comment says how many keys must have signed. */
export async function readSigners(path: string): Promise<SignerPolicy | null> {
  const text = await readIfThere(path);
  if (text === null) return null;
  const signers = parseAllowedSigners(text);
  if ("line" in signers)
    throw new LauncherFault("signature", `${path}, line ${signers.line}: ${signers.message}`, "correct that line");
  return { signers, threshold: Number(/^# threshold (\d+)$/m.exec(text)?.[1] ?? 1) };
}

export const formatSigners = ({ signers, threshold }: SignerPolicy): string =>
  `${[`# threshold ${threshold}`, ...signers.map(formatSigner)].join("\n")}\n`;

export const signersPath = (root: string): string => statePath(root, "allowed_signers");

export async function keepSigners(root: string, policy: SignerPolicy): Promise<"first" | "same" | "replaced"> {
  const kept = await readIfThere(signersPath(root));
  if (kept === formatSigners(policy)) return "same";
  await writeDurably(signersPath(root), formatSigners(policy));
  return kept === null ? "first" : "replaced";
}

export function admitSignatures(source: BundleSource, policy: SignerPolicy | null, now: number): void {
  if (policy === null)
    throw new LauncherFault("signature", "this host has no signers yet", "name them: --signers FILE, an allowed_signers file");
  const fault = verifyIndex(source, policy, now);
  if (fault === null) return;
  const [message = fault, hint = ""] = fault.split(/; (?=to sign it)/);
  const clock = /not valid yet|has expired/.test(message) ? `this host's clock says ${new Date(now).toISOString()}; ` : "";
  throw new LauncherFault("signature", message, `${clock}${hint}`);
}

export interface Succession {
  readonly verb: Verb;
  readonly installed: KeptBundle | null;
  /** The bundle of the run that was cut. */
  readonly unfinished: KeptBundle | undefined;
  readonly allowOlder?: boolean | undefined;
  readonly replaceRole?: boolean | undefined;
}

export function admitSuccessor({ id, index }: Pick<BundleSource, "id" | "index">, succession: Succession): void {
  const { verb, installed, unfinished, allowOlder = false, replaceRole = false } = succession;
  if (id === installed?.id || id === unfinished?.id) return;
  if (installed === null) {
    if (verb === "upgrade" || verb === "repair") throw nothingInstalled();
    return;
  }
  const given = bundleText(index);
  const present = bundleText(installed.index);
  if (verb === "repair")
    throw new LauncherFault(
      "sequence",
      `this host has ${present}, and the file is another bundle`,
      "use upgrade to change to it",
    );
  if (index.role !== installed.index.role) {
    if (replaceRole) return;
    throw new LauncherFault(
      "role",
      `this host has ${present}, not the role ${index.role}`,
      "if that is meant, say --replace-role",
    );
  }
  if (index.sequence === installed.index.sequence) {
    const message = `${given} has the sequence of the installed bundle, and other content`;
    throw new LauncherFault("sequence", message, "build it with a higher sequence");
  }
  if (index.sequence < installed.index.sequence && !allowOlder) {
    const hint = "to go back one bundle, use aetherd bundle rollback; for any other, say --allow-older";
    throw new LauncherFault("sequence", `${given} is older than the installed ${present}`, hint);
  }
}

export const nothingInstalled = (): LauncherFault =>
  new LauncherFault("state", "no role bundle is installed on this host", "run aetherd bundle install FILE");
