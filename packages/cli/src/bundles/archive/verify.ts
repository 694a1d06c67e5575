/** `aether bundle verify`: what a launcher checks of the bundle itself, without a host. */
import { blobOf } from "@aether/core/internal/bundles/format/role-index";
import { signatureLimits } from "@aether/core/internal/identity/signature/trust";
import { checkSignatures, verifyIndex } from "@aether/node/internal/host/role-bundle/trust";
import { verifiedContent } from "@aether/node/internal/host/role-bundle/verified";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { readSigners } from "../../identity/signing/read-signers.ts";
import { withBundle } from "./with-bundle.ts";

export const run: Run = async (call, shell) => {
  const threshold = call.integer("threshold") ?? 1;
  if (threshold < 1 || threshold > signatureLimits.threshold)
    throw usage(`--threshold is not from 1 to ${signatureLimits.threshold}`, "it counts the keys that must have signed");
  const policy = { signers: await readSigners(call.text("signers") ?? "", "add the line of a key"), threshold };
  return withBundle(call.arg("file"), async (source) => {
    const { id, index } = source;
    const now = Date.now();
    const untrusted = verifyIndex(source, policy, now);
    if (untrusted !== null) throw new Failure(exit.rejected, printable(untrusted), "");
    const all = [index.launcher, index.sbom, ...index.components.flatMap(({ files }) => files)];
    const distinct = new Map(all.map((file) => [`${file.digest} ${file.bytes} ${blobOf(file).digest}`, file]));
    for (const file of distinct.values()) for await (const _ of verifiedContent(source, file));
    const signedBy = [
      ...new Set(checkSignatures(source, policy, now).flatMap((one) => (typeof one === "string" ? [] : one.principals))),
    ];
    const { role, version, sequence } = index;
    const words = `${role} ${version} is signed by ${printable(signedBy.join(", "))}, and its ${counted(distinct.size, "blob")} are intact`;
    printResult(call, shell, { id, role, version, sequence, signedBy, blobs: distinct.size }, words);
    return exit.done;
  });
};
