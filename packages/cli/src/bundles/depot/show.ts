import { bundleText } from "@aether/core/internal/maintenance/rollout/bundle-text";
import { parseSignature } from "@aether/core/internal/identity/signature/sshsig";
import { clientOf } from "../../base/context/api.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printResult } from "../../base/terminal/result.ts";
import { factLines } from "../../workloads/workload/spec-text.ts";
import { checkReference, withDepot } from "./with-depot.ts";

/** `aether bundle show BUNDLE`. */
export const run: Run = (call, shell) =>
  withDepot(call, shell, async ({ api }) => {
    const bundle = await clientOf(api).roleBundles.get(checkReference(call.arg("bundle")));
    const keys = bundle.signatures.map(parseSignature).flatMap((one) => (typeof one === "string" ? [] : one.key.fingerprint));
    const facts = factLines({
      bundle: `${bundleText(bundle)}, sequence ${bundle.sequence}`,
      id: bundle.id,
      for: bundle.platform,
      contains: bundle.components.join(", "),
      size: `${bytesText(bundle.bytes)} in ${counted(bundle.blobs, "blob")}`,
      "signed by": keys.join(", "),
      pushed: `${momentText(bundle.pushed)} by ${bundle.by}`,
      installed: `on ${counted(bundle.nodes, "node")}`,
      "named by": bundle.deployments.map((name) => `host-deployment ${name}`).join(", "),
    });
    printResult(call, shell, { ...bundle, keys }, facts.trimEnd());
  });
