/** The launcher's inputs for the component `rke2`, from the node's view and the cluster's secrets (docs/internals/bundles.md). */
import { rke2NodesInView, rke2SecretsOf } from "@aether/core/internal/bundles/rke2/view-key";
import type { FetchSecrets } from "../workloads/resources/fetch-secrets.ts";

export type FetchedInputs = { readonly inputs: Readonly<Record<string, string>> } | { readonly waiting: string };

type View = Parameters<typeof rke2NodesInView.entries>[0];

export async function fetchRke2Inputs(view: View, fetchSecrets: FetchSecrets, signal: AbortSignal): Promise<FetchedInputs> {
  const [, membership] = rke2NodesInView.entries(view)[0] ?? [];
  if (membership === undefined) return { waiting: "it is in no RKE2 cluster: see aether bundle rke2 set --help" };
  const { cluster, mode, server } = membership;
  const secrets = Object.entries(rke2SecretsOf(membership));
  if (secrets.length === 0) return { waiting: `no server of the RKE2 cluster ${cluster} is installed yet` };
  const answers = await fetchSecrets(secrets.map(([, path]) => path));
  signal.throwIfAborted();
  const inputs: Record<string, string> = { "rke2-mode": mode, ...(server !== null && { "rke2-server": server }) };
  for (const [at, [input, path]] of secrets.entries()) {
    const answer = answers[at] ?? { fault: "no answer" };
    if ("fault" in answer) return { waiting: `for the secret ${path}: ${answer.fault}` };
    inputs[input] = Buffer.from(answer.value, "base64").toString().trim();
  }
  return { inputs };
}
