import type { Signer } from "@aether/core/internal/identity/signature/signer-policy";
import { parseAllowedSigners } from "@aether/node/internal/host/allowed-signers";
import { usage } from "../../base/terminal/failure.ts";
import { readLines } from "../../base/terminal/text-file.ts";

/** An `allowed_signers` file with at least one key. */
export async function readSigners(path: string, hintIfEmpty: string): Promise<readonly Signer[]> {
  const hint = 'a line is NAME [OPTIONS] KEY; to make one: echo "ada $(cat ~/.ssh/id_ed25519.pub)"';
  const signers = parseAllowedSigners(await readLines(path, { what: "the list of signers", hint }));
  if ("line" in signers) throw usage(`${path}:${signers.line}: ${signers.message}`, hint);
  if (signers.length === 0) throw usage(`${path} names no signer`, hintIfEmpty);
  return signers;
}
