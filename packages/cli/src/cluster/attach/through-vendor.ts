/** `aether cluster attach --vendor`: labels a member's machine with a new ssh key, has that member certify the key, and logs in with it. */
import { labelKeys } from "@aether/cloud/internal/contract/labels";
import { isCloud, type Provider } from "@aether/core/internal/kernel/grammar";
import type { SshKey } from "@aether/node/internal/base/pki/ssh-keys";
import { loginKeyLabels } from "@aether/node/internal/cluster/enrollment/machine-login";
import { clientOf, type Api } from "../../base/context/api.ts";
import { connect } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { openCloudHosts, requireLogin, toHost } from "../../base/provider/cloud-hosts.ts";
import { attempt, ownLabels, provider, providerFor } from "../../base/provider/provider-call.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { beginJournal } from "../journal/from-log.ts";
import { findAnsweringMember, type AnsweringMember } from "../journal/log-facts.ts";
import { readMember, type Offered } from "./read-member.ts";

export async function readThroughVendor(call: Invocation, shell: Shell): Promise<Offered> {
  const connection = await connect(call, shell);
  try {
    const member = await findAnsweringMember(connection);
    return { secret: await readSecretOf(member, shell), endpoints: [member.endpoint] };
  } finally {
    connection.close();
  }
}

async function readSecretOf({ api, cluster }: AnsweringMember, shell: Shell): Promise<string> {
  if (!isCloud(cluster.provider as Provider)) throw usage(`${cluster.name} is in no cloud`, "use --login USER@ADDRESS");
  const journal = beginJournal(cluster, null, Date.now());
  const folder = clusterFolder(shell.home, cluster.name);
  const { compute } = await providerFor(journal, folder, shell);
  const { node } = await clientOf(api).health.member();
  const [instance] = await provider(compute.list({ ...ownLabels(journal), [labelKeys.node]: node }));
  if (instance === undefined)
    throw new Failure(
      exit.notFound,
      `${cluster.provider} shows no machine of ${node}`,
      "set the credentials of the cluster's account",
    );
  const host = toHost(instance, 1);
  requireLogin({ host, instance });

  const certify = async ({ point }: SshKey): Promise<string> => {
    const key = point.toString("hex");
    const labels = loginKeyLabels(key);
    await provider(compute.label(instance.id, { set: labels }));
    try {
      return await requestCertificate(api, key);
    } finally {
      // A label that stays does no harm, because its private key ends with this command.
      await attempt(compute.label(instance.id, { unset: Object.keys(labels) }));
    }
  };
  shell.err(`logging in to the machine of ${node}\n`);
  const { logins, close } = await openCloudHosts(journal, folder, shell, { instances: [instance], certify });
  try {
    return (await readMember(logins, host)).secret;
  } finally {
    await close();
  }
}

/** A vendor may show a new label only after some seconds. */
function requestCertificate(api: Api, key: string): Promise<string> {
  const wait = { what: "the member sees the label", withinMs: 60_000, everyMs: 2_000, hint: "run this again" };
  return waitFor({ ...wait, waitsOut: ({ reason }) => reason === "stale" }, async () => {
    const { certificate } = await clientOf(api).operators.machineLogin({ body: { key }, timeoutMs: 20_000 });
    return { ready: certificate };
  });
}
