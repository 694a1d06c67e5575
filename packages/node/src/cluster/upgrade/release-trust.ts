/** Whether an unpacked release is the one that was signed. Agents load it too. */
import { join, relative } from "node:path";
import { digestOf, type Subject } from "@aether/core/internal/identity/signature/subject";
import { verifyTrust, type TrustQuestion } from "@aether/core/internal/identity/signature/trust";
import { hashFile } from "@aether/system/internal/hash-file";
import { listTree } from "@aether/system/internal/list-tree";

/** Rejects with the reason when the release in this folder must not run. */
export type AdmitRelease = (folder: string, id: string) => Promise<void>;

/** Without signers nothing is read, and nothing is refused. */
export const admitSigned =
  (question: Omit<TrustQuestion, "subject" | "now">): AdmitRelease =>
  async (folder, id) => {
    if (question.trust.policy === null) return;
    const why = verifyTrust({ ...question, subject: await readReleaseSubject(folder, id), now: Date.now() });
    if (why !== null) throw new Error(why);
  };

/** The digest is that of the files and not of the archive, because members pack a release again when they pass it on. */
export async function readReleaseSubject(folder: string, id: string): Promise<Subject> {
  const files = [];
  for (const entry of await listTree(folder)) {
    if (entry.isDirectory()) continue;
    const path = join(entry.parentPath, entry.name);
    const name = relative(folder, path);
    // A link could lead elsewhere after the check, and a line break could forge a line of the list.
    if (!entry.isFile() || !/^[ -[\]-~]+$/.test(name))
      throw new Error(`the bundle has ${JSON.stringify(name.slice(0, 100))}, which is no plain file with a plain name`);
    files.push({ name, sha256: await hashFile(path) });
  }
  return releaseSubject(id, files);
}

/** The list is what `find . -type f | LC_ALL=C sort | xargs sha256sum` prints in the release's folder. */
export function releaseSubject(id: string, files: readonly { readonly name: string; readonly sha256: string }[]): Subject {
  const lines = files.toSorted((a, b) => (a.name < b.name ? -1 : 1)).map(({ name, sha256 }) => `${sha256}  ./${name}\n`);
  return { namespace: "aether-release", digest: digestOf(lines.join("")), version: id };
}
