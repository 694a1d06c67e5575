/** `aether bundle sign`. The index stays as it is, and so does the bundle's id. */
import { realpath, stat } from "node:fs/promises";
import { join } from "node:path";
import { bundleNamespace } from "@aether/core/internal/bundles/format/parse-index";
import { parseSignature } from "@aether/core/internal/identity/signature/sshsig";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { folderInDepot } from "@aether/node/internal/host/role-bundle/layout";
import { writeArchive, writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { homePath, readLines } from "../../base/terminal/text-file.ts";
import { signerWith } from "./save.ts";
import { withBundle } from "./with-bundle.ts";

export const run: Run = async (call, shell) => {
  const given = call.arg("file");
  const keys = call.texts("key");
  const files = call.texts("signature");
  if (keys.length + files.length === 0) throw usage("--key or --signature is missing", "for example --key ~/.ssh/id_ed25519");
  return withBundle(given, async (source) => {
    const { id, index, indexBytes } = source;
    const keyOf = (text: string): string | undefined => {
      const signature = parseSignature(text);
      return typeof signature !== "string" && signature.signs(bundleNamespace, indexBytes)
        ? signature.key.fingerprint
        : undefined;
    };
    const added = await Promise.all(files.map((file) => readLines(file, { what: "the signature" })));
    const wrong = files[added.findIndex((text) => keyOf(text) === undefined)];
    if (wrong !== undefined)
      throw new Failure(
        exit.rejected,
        `${wrong} is not a signature of this bundle's index`,
        `tar -xf FILE index.json && ssh-keygen -Y sign -n ${bundleNamespace} -f KEY index.json`,
      );
    added.push(...(await signerWith(keys, shell)(indexBytes)));
    // One for each key, and the older one, so that signing again changes nothing.
    const byKey = Map.groupBy([...source.signatures, ...added], keyOf);
    byKey.delete(undefined);
    if (byKey.size > signatureLimits.signatures)
      throw new Failure(exit.rejected, `a role bundle holds at most ${signatureLimits.signatures} signatures`, "build it again");
    const signed = { ...source, signatures: [...byKey.values()].flatMap((texts) => texts.slice(0, 1)) };
    const path = await realpath(homePath(given));
    const depot = join(path, "../../..");
    if (!(await stat(path)).isDirectory()) await writeArchive(path, signed);
    else if (folderInDepot(depot, index) === path) await writeToFolder(depot, signed);
    else
      throw usage(
        `${given} is not bundles/${index.role}/${index.sequence} of a depot's folder`,
        "name that folder, or an archive",
      );
    const signedWith = [...byKey.keys()];
    printResult(
      call,
      shell,
      { file: path, id, keys: signedWith },
      `${index.role} ${index.version} is signed with ${signedWith.join(", ")}`,
    );
    return exit.done;
  });
};
