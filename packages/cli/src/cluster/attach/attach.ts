/**
 * `aether cluster attach` gives this computer what a bootstrap leaves behind: the cluster secret, a certificate, a context and a journal.
 * Nothing here is replaced before a member has accepted the new certificate.
 */
import { randomBytes } from "node:crypto";
import { cp, mkdtempDisposable, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readIfThere, writeDurably } from "@aether/system/internal/durable-file";
import { clientOf, type Api, type ClusterAnswer } from "../../base/context/api.ts";
import { connectContext } from "../../base/context/connection.ts";
import { forgetContext, isImported, readContexts, saveContext, type Context } from "../../base/context/contexts.ts";
import { NoAccess } from "../../base/context/https-api.ts";
import { clusterFolder, importedFiles, type ClusterFolder } from "../../base/home/home.ts";
import { readJournal, type Journal } from "../../base/home/journal.ts";
import { refuseHalfRecovered } from "../../base/home/recover-journal.ts";
import { checkedName, ownName, readPerson } from "../../base/pki/person.ts";
import { caFile, issuePeople, openAuthority, pairOf } from "../../base/pki/pki.ts";
import { keepRotatedSecret } from "../../base/pki/rotated-secret.ts";
import { orNull } from "../../base/placement/read.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { beginJournal } from "../journal/from-log.ts";
import { findAnsweringMember } from "../journal/log-facts.ts";
import { readPosition, updatePosition } from "../journal/position.ts";
import { syncWith } from "../journal/sync.ts";
import { findAccess, type ProvenAccess } from "./find-access.ts";
import { endpointsOf } from "../journal/endpoints.ts";

export const run: Run = async (call, shell) => {
  // Certificates of one name are revoked together, so this computer's must differ from a lost one's.
  const name = checkedName(call.text("name") ?? `${ownName(shell.env).slice(0, 48)}-${randomBytes(2).toString("hex")}`);
  const access = await findAccess(call, shell);
  const { cluster } = access;
  const folder = clusterFolder(shell.home, cluster.name);
  await using trialFolder = await mkdtempDisposable(join(tmpdir(), "aether-attach-"));
  await issuePeople(await openAuthority(trialFolder.path, cluster.id, cluster.name, access.secret), name);
  await withClusterLock(folder, "cluster attach", () => attach({ shell, folder, access, name, trialFolder: trialFolder.path }));
  const { owesAudit } = await readPosition(folder);
  if (owesAudit) shell.err(`note: the audit records ${name} with the next command that manages machines while a quorum holds\n`);
  const words = `this computer manages ${cluster.name} now, as ${name}\nnext: aether cluster status · aether cluster export`;
  printResult(call, shell, { cluster, name, recorded: !owesAudit }, words);
  return exit.done;
};

interface Attaching {
  readonly shell: Shell;
  readonly folder: ClusterFolder;
  readonly access: ProvenAccess;
  /** The person's. */
  readonly name: string;
  /** Has the new certificates. */
  readonly trialFolder: string;
}

const contextIn = (pki: string, { cluster, endpoints }: ProvenAccess): Context => ({
  name: cluster.name,
  cluster,
  endpoints,
  ca: caFile(pki),
  ...pairOf(pki, "operator"),
});

async function attach(attaching: Attaching): Promise<void> {
  const { shell, folder, access, name, trialFolder } = attaching;
  await refuseHalfRecovered(folder, access.cluster.name);
  const connection = await connectContext(contextIn(trialFolder, access));
  try {
    const member = await findAnsweringMember(connection).catch((error: unknown) => {
      throw error instanceof NoAccess ? nameTaken(name) : error;
    });
    if (member.isCurrent) await refuseKnownName(member.api, name);
    // A damaged journal is one of the reasons to attach.
    const earlier = await orNull(readJournal(folder.journal));
    await refuseUnfitting(shell.home, member.cluster, earlier);
    // Before the log has a host record, only this journal knows the hosts that cannot be asked.
    const isUsable = earlier?.state === "ready" && earlier.identity?.clusterId === access.cluster.id;
    const journal = isUsable ? earlier : beginJournal(member.cluster, earlier, Date.now());
    await saveCredentials({
      ...attaching,
      access: { ...access, endpoints: [...new Set([...access.endpoints, ...endpointsOf(journal)])] },
    });
    if (!isUsable) await rm(folder.installations, { force: true });
    await updatePosition(folder, { index: 0, revision: 0, owesAudit: true });
    await syncWith({ shell, folder, connection, member }, journal);
  } finally {
    connection.close();
  }
}

const nameTaken = (name: string): Failure =>
  new Failure(exit.rejected, `the name ${name} has been used in this cluster`, "choose another --name, or leave it out");

async function refuseKnownName(api: Api, name: string): Promise<void> {
  const { operators } = await clientOf(api).operators.list();
  if (name === "viewer" || operators.some((one) => one.name === name)) throw nameTaken(name);
}

async function refuseUnfitting(home: string, cluster: ClusterAnswer, earlier: Journal | null): Promise<void> {
  const { name } = cluster;
  if (
    cluster.provider === "local" ||
    earlier?.identity?.nodes.some(({ host, machine }) => (host ?? machine) === undefined) === true
  )
    throw new Failure(
      exit.rejected,
      `${name} is a local cluster, whose nodes only its own computer manages`,
      "for access from elsewhere: aether operator add NAME",
    );
  if (cluster.state !== "ready")
    throw new Failure(
      exit.rejected,
      `the bootstrap of ${name} was not finished`,
      "finish it, or begin again after: aether cluster destroy --config FILE",
    );
  const ownIds = [cluster, ...(cluster.recoveries ?? [])].map(({ clusterId }) => clusterId);
  const namesakes = (await readContexts(home)).contexts.filter(
    (context) => context.name === name || context.cluster.name === name,
  );
  const knownIds = [earlier?.identity?.clusterId ?? [], namesakes.map((context) => context.cluster.id)].flat();
  // Commands find a cluster's machines by its name: `cluster destroy` would hit the wrong one.
  if (knownIds.some((id) => !ownIds.includes(id)))
    throw new Failure(
      exit.rejected,
      `${home} knows another cluster called ${name}`,
      "set AETHER_HOME to another folder for this one",
    );
}

async function saveCredentials({ shell, folder, access, trialFolder }: Attaching): Promise<void> {
  const { name } = access.cluster;
  const oldSecret = (await readIfThere(folder.secret))?.trim() ?? "";
  // Backups from before a rotation need the old secret.
  if (oldSecret !== "" && oldSecret !== access.secret) await keepRotatedSecret(shell.home, name, oldSecret);
  await writeDurably(folder.secret, `${access.secret}\n`, 0o600);
  await cp(trialFolder, folder.pki, { recursive: true });
  await renameImportedContext(shell, name);
  await saveContext(shell.home, contextIn(folder.pki, access), true);
}

/** The commands that manage machines write the context that is named after the cluster. An access file of that name is kept beside it. */
async function renameImportedContext(shell: Shell, cluster: string): Promise<void> {
  const { home } = shell;
  const imported = (await readContexts(home)).contexts.find((context) => context.name === cluster && isImported(home, context));
  if (imported === undefined) return;
  const name = `${(await readPerson(imported.certificate))?.name ?? "imported"}@${cluster}`;
  const files = importedFiles(home, name);
  await cp(dirname(imported.key), dirname(files.key), { recursive: true });
  await saveContext(home, { ...imported, name, ...files }, false);
  await forgetContext(home, cluster);
  shell.err(`note: your earlier access is now the context ${name}\n`);
}
