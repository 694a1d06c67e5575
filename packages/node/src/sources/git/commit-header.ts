/** A commit's subject, author and SSH signature: gitformat-signature(5). */
import { checkSignature } from "@aether/core/internal/identity/signature/trust";
import type { Signer } from "@aether/core/internal/identity/signature/signer-policy";
import type { Commit, Faults } from "@aether/core/internal/sources/git-source/events";

const cut = (latin1: string): string => Buffer.from(latin1, "latin1").toString().slice(0, 200).toWellFormed().trim();

/** `faults` is empty if there are no signers, or one of them has signed. `now`, and not the commit's own date, decides whether a key is valid. */
export function parseCommit(
  id: string,
  bytes: Buffer,
  signers: readonly Signer[] | undefined,
  now: number,
): { readonly commit: Commit; readonly faults: Faults } {
  // Latin-1 keeps every byte, whatever the commit's encoding.
  const text = bytes.toString("latin1");
  const end = text.includes("\n\n") ? text.indexOf("\n\n") + 1 : text.length;
  const headers = text.slice(0, end).split(/(?<=\n)(?! )/);
  const message = text.slice(end);
  const author =
    headers
      .find((header) => header.startsWith("author "))
      ?.slice("author ".length)
      .split("<")[0] ?? "";
  const commit = { id, subject: cut(message.trimStart().split("\n", 1)[0] ?? ""), author: cut(author), signer: null };
  if (signers === undefined) return { commit, faults: [] };
  const refused = (why: string) => {
    const hint = "push a commit that one of --signers has signed: git -c gpg.format=ssh commit -S";
    return { commit, faults: [{ message: why, hint }] };
  };
  const name = id.length === 64 ? "gpgsig-sha256 " : "gpgsig ";
  const [header, ...more] = headers.filter((each) => each.startsWith(name));
  if (header === undefined) return refused("the commit is not signed");
  if (more.length > 0 || !header.includes("BEGIN SSH SIGNATURE"))
    return refused("the commit's signature is not one SSH signature");
  const signed = headers.filter((each) => !/^gpgsig(?:-sha256)? /.test(each)).join("") + message;
  const signer = checkSignature({ signers, threshold: 1 }, "git", Buffer.from(signed, "latin1"), header.slice(name.length), now);
  return typeof signer === "string"
    ? refused(`the commit's signature does not count: ${signer}`)
    : { commit: { ...commit, signer: signer.principals }, faults: [] };
}
