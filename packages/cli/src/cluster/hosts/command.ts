/** `aether cluster host command HOST`: the installation as one line, for a host that nobody may log in to. */
import { existsSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { value as reveal } from "effect/Redacted";
import type { InstanceSpec } from "@aether/cloud/internal/contract/provider";
import type { Installation } from "@aether/cloud/internal/hosts/installations";
import { claimScript, dropInsScript, shortenWrites, unpackScript } from "@aether/cloud/internal/hosts/scripts";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { removeDownload } from "@aether/node/internal/cluster/enrollment/start-script";
import { installPackagesScript } from "@aether/core/internal/config/package-script";
import { noPackages, wantedPackagesIn } from "@aether/core/internal/config/package-settings";
import { planToBootstrap, readClusterFile, resolveSecret, type ClusterPlan } from "../provision/cluster-plan.ts";
import { createIdentity } from "../provision/identity.ts";
import { readJournal } from "../../base/home/journal.ts";
import { Steps } from "../provision/steps.ts";
import { withClusterLock } from "../../base/provider/local-cluster.ts";
import { providerFor } from "../../base/provider/provider-call.ts";
import { resolveContext } from "../../base/context/connection.ts";
import { clusterFolder, fileDefault } from "../../base/home/home.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { HostsCluster } from "./hosts-cluster.ts";
import { makeHostsProvisioner } from "./hosts-provisioner.ts";

export const run: Run = async (call, shell) => {
  const file = call.text("config") ?? (call.text("context") === undefined && existsSync(fileDefault) ? fileDefault : undefined);
  const plan = file === undefined ? null : (await readClusterFile(file, shell)).result;
  if (plan !== null) await decideIdentity(planToBootstrap(plan, null), call.arg("host"), shell);
  const cluster = await HostsCluster.openSynced(plan?.name ?? (await resolveContext(call, shell)).cluster.name, shell);
  const { instances } = cluster;
  const host = await onHosts(async () => instances.hostNamed(call.arg("host")));
  const node = cluster.nodes.find((one) => one.host?.name === host.name);
  if (node === undefined) {
    const hint = `give it one, and run this while that command waits: aether cluster scale --members ${cluster.nodes.length + 1} --host ${host.name}`;
    throw new Failure(exit.rejected, `${host.name} is spare: it has no node yet`, hint);
  }
  const fetches = host.login === null && instances.options.settings.bundleUrl !== null;
  if (fetches && call.text("bundle") !== undefined)
    throw usage("the machine fetches its bundle from [cloud] bundle_url", "leave out --bundle");
  const spec = (await cluster.installer()).specOf(node);
  const reserve = () => onHosts(() => openHosts(instances.options.settings, cluster.folder, shell).reserve(spec));
  // A command that waits for this host holds the lock, and has written the record.
  const isRecorded = (await onHosts(() => instances.records())).some((one) => one.host === host.name);
  const { record } = await (isRecorded ? reserve() : withClusterLock(cluster.folder, "cluster host command", reserve));
  const bundle = call.text("bundle") ?? "aether.tar.gz";
  const journal = await readJournal(cluster.folder.journal);
  const command = buildInstallLine(record, spec, fetches ? null : bundle, wantedPackagesIn(journal?.configuration, "member"));
  const source = fetches ? "fetches Aether from bundle_url" : `needs ${bundle} there, made by: aether cloud bundle FILE`;
  shell.err(`Run this on ${host.name}. Keep it secret: it holds the join token of ${node.name}.\nIt ${source}\n`);
  const warning = warnOfLength(command);
  if (warning !== null) shell.err(warning);
  printResult(call, shell, { host: host.name, node: node.name, command }, command);
  return exit.done;
};

/** A terminal without a line editor drops the rest of a longer line (termios(3), canonical mode). */
const terminalBytesMax = 4_095;

export function warnOfLength(line: string): string | null {
  if (line.length <= terminalBytesMax) return null;
  const cause = `The line has ${line.length} bytes, and a shell without a line editor, such as dash, takes only ${terminalBytesMax}.`;
  return `${cause}\nPaste it into bash, or save it as a file and run: sh FILE\n`;
}

/**
 * `bundle` is a path on the host, or null if the host fetches its bundle. To fit into a terminal's line, the script loses its comments, layout,
 * repeated paths, and the parts that would never run.
 */
export function buildInstallLine(record: Installation, spec: InstanceSpec, bundle: string | null, packages = noPackages): string {
  const asksForPackages = packages.standard || packages.further.length > 0;
  const start = dropInsScript + reveal(spec.userData);
  const script = [
    bundle === null ? "" : findBundle(bundle),
    installNodeLibrary,
    removeComments(claimScript(record)),
    // A service that a package starts must not inherit the lock, which is descriptor 9.
    asksForPackages ? `echo installing packages; (${installPackagesScript(packages)}) 9<&- || true` : "",
    bundle === null ? "" : `if ! has_bundle; then { ${unpackScript(null)} } <"$bundle"; fi`,
    removeComments(bundle === null ? start : removeOlderFormat(removeDownload(start))),
    `echo "this machine waits to become ${spec.name} of ${spec.key.cluster}"`,
  ];
  return oneLine(removeLayout(shortenWrites(script.join("\n"))));
}

/** The line has no room for `nodeLibraryScript`. Whoever pastes it sees the package manager's error, and can paste it again. */
const installNodeLibrary =
  "ldconfig -p | grep -q libatomic || dnf -y install libatomic || { apt-get update; apt-get -y install libatomic1; } || exit";

/** Also a comment that is the first line of a written file. */
const removeComments = (script: string): string => script.replaceAll(/(?<=^|printf %s ')# .*\n/gm, "");

const removeLayout = (script: string): string => script.replaceAll(/^[ \n]+/gm, "");

/** Keeps the first branch of choose-join-format.sh. The bundle comes from this command's `aether cloud bundle`, and so knows `--join`. */
const removeOlderFormat = (script: string): string => script.replace(/^if [^\n]*--join; then\n(.*?)^else\n.*^fi$/ms, "$1");

const findBundle = (path: string): string => `bundle=$(realpath -m -- ${quoted(path)})
[ -f "$bundle" ] || [ -f /opt/aether/aetherd.js ] || { echo "there is no $bundle; aether cloud bundle FILE makes one" >&2; exit 1; }`;

/** Packs the script into one line that is also a valid unquoted YAML scalar. The braces keep a truncated script from running at all. */
function oneLine(script: string): string {
  const packed = gzipSync(`{\n${script}\n} </dev/null\n`, { level: 9 }).toString("base64");
  return `echo ${packed} | base64 -d | gzip -d | $(test $(id -u) = 0 || echo sudo) sh`;
}

/** A join token is derived from the cluster's id. If no bootstrap has chosen that id yet, this runs the bootstrap step that does. */
async function decideIdentity(plan: ClusterPlan, host: string, shell: Shell): Promise<void> {
  const { hosts } = plan;
  if (hosts === undefined) throw usage(`${plan.file} has no hosts`, 'this command is for [cloud] provider = "hosts"');
  const folder = clusterFolder(shell.home, plan.name);
  if (((await readJournal(folder.journal))?.identity ?? null) !== null) return;
  await onHosts(async () => openHosts(hosts, folder, shell).hostNamed(host));
  await withClusterLock(folder, "cluster host command", async () => {
    const steps = new Steps(shell, false);
    await steps.open(plan, folder);
    const { result: secret } = await resolveSecret(plan, folder, shell);
    const provider = await providerFor(plan, folder, shell);
    await createIdentity(
      { shell, steps, plan, folder, provider, secret, provisioner: makeHostsProvisioner(hosts), waitMs: 0 },
      secret,
    );
  });
}
