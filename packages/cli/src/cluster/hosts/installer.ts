/** Makes nodes on hosts, with the files and the enrollment that a cloud's machine gets. */
import { make as redact, type Redacted } from "effect/Redacted";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { writeFile } from "@aether/cloud/internal/hosts/scripts";
import type { InstanceSpec } from "@aether/cloud/internal/contract/provider";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { memberRolesIn } from "@aether/core/internal/config/member-roles";
import { makeJoins, type Joins } from "@aether/node/internal/cluster/enrollment/joins";
import { enroll, EnrollmentFailed } from "@aether/node/internal/cluster/enrollment/provisioner";
import { parseBundleUrl } from "@aether/node/internal/cluster/enrollment/start-script";
import {
  anyReleaseConfig,
  cloudConfigFor,
  withMemberAgent,
  type CloudConfig,
} from "@aether/node/internal/cluster/enrollment/user-data";
import { readIfThere } from "@aether/system/internal/durable-file";
import { plainLines } from "@aether/system/internal/start-program";
import type { Journal, JournalNode } from "../../base/home/journal.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { onHosts } from "../../base/provider/hosts-access.ts";
import { hostOfNode } from "./placement.ts";

const chooseJoinFormatSource = embed(import.meta.url, "./choose-join-format.sh");

export class Installer {
  readonly #hosts: HostInstances;
  readonly #joins: Joins;
  /** Whether members run an agent too. */
  readonly #hasAgents: boolean;

  private constructor(hosts: HostInstances, joins: Joins, hasAgents: boolean) {
    this.#hasAgents = hasAgents;
    this.#hosts = hosts;
    this.#joins = joins;
  }

  static async open(hosts: HostInstances, journal: Journal, folder: ClusterFolder, secret: Redacted): Promise<Installer> {
    if (journal.identity === null) throw new Error("a cluster has its identity before it has nodes");
    const { raft, history, backup } = journal.settings;
    const token = backup?.remoteToken === true ? await readIfThere(folder.backupToken) : null;
    const joins = await makeJoins({
      cluster: { id: journal.identity.clusterId, name: journal.name },
      ownerId: journal.ownerId,
      secret,
      settings: hosts.options.settings,
      daemon: { raft, history, ...(backup === undefined ? {} : { backup: { ...backup, remoteToken: null } }) },
      files: { backupToken: token === null ? null : redact(token.trim()), providerEnv: null },
    });
    return new Installer(hosts, joins, memberRolesIn(journal.configuration).agents);
  }

  /**
   * What is installed for a node. Its user data is a script that does what cloud-init would. Only a host without a login fetches from
   * `bundle_url`. An installation is recognised by the digest of its spec, so the text must stay as the previous release wrote it.
   */
  specOf(node: JournalNode): InstanceSpec {
    const { settings } = this.#hosts.options;
    const bundle = hostOfNode(settings, node).login === null ? parseBundleUrl(settings.bundleUrl ?? "") : null;
    const joinFile = this.#joins.joinFileOf(attemptOf(node));
    const spec = { ...this.#joins.hostSpecOf(attemptOf(node)), address: node.address };
    if (bundle !== null)
      return { ...spec, userData: redact(renderScript(withMemberAgent(anyReleaseConfig(joinFile, bundle), this.#hasAgents))) };
    const script = renderScript(withMemberAgent(cloudConfigFor(joinFile, bundle, 2), this.#hasAgents));
    const olderScript = renderScript(cloudConfigFor(joinFile, bundle, 1));
    return {
      ...spec,
      userData: redact(fillScript(chooseJoinFormatSource, { install: script, install_older: olderScript }).trimEnd()),
    };
  }

  /** Returns true if this call began the installation, and false if it existed already. */
  async install(node: JournalNode): Promise<boolean> {
    return (await onHosts(() => this.#hosts.ensure(this.specOf(node)))).created;
  }

  /** Hands the installed node its identity. `nodes` are its seeds: the peers that it contacts first. */
  async enrol(node: JournalNode, nodes: readonly JournalNode[], withinMs: number): Promise<"enrolled" | "already"> {
    const host = hostOfNode(this.#hosts.options.settings, node);
    const seeds = nodes.map(({ name, member, address }) => ({ name, member, address }));
    const joinBundle = this.#joins.identityOf({ node: node.name, member: node.member, advertise: node.address, seeds });
    const identity = { ...joinBundle, configuration: { ...joinBundle.configuration, routes: host.routes } };
    try {
      return await enroll({ address: host.address, joinFile: this.#joins.joinFileOf(attemptOf(node)), identity, withinMs });
    } catch (error) {
      if (!(error instanceof EnrollmentFailed)) throw error;
      throw new Failure(error.fault === "unreachable" ? exit.notReady : exit.failed, error.message, await this.#hintFor(host));
    }
  }

  async #hintFor(host: Host): Promise<string> {
    if (host.login === null) return `${pasteHint(host)}; if you have, check its firewall and run there: journalctl -u aetherd`;
    const log = await this.#hosts.options.logins
      .run(host, "read the log", "journalctl -q -u aetherd -o cat -n 4")
      .catch(() => "");
    return [
      `check that ${host.address} leads to ${host.name} and is open in its firewall`,
      ...plainLines(log).map((line) => `its log: ${line}`),
    ].join("\n      ");
  }
}

export const renderScript = ({ write_files: files, runcmd }: CloudConfig): string =>
  [
    ...files.map(({ path, permissions, content }) => `if [ ! -e ${path} ]; then ${writeFile(path, permissions, content)}fi`),
    ...runcmd.map((words) => words.map(quoted).join(" ")),
    // After a power cut the node must start again, also where /etc is on another disk than its data.
    "sync /etc /etc/aether /etc/systemd/system /etc/systemd/system/multi-user.target.wants",
  ].join("\n");

const attemptOf = ({ name, host }: JournalNode) => ({ node: name, attempt: host?.attempt ?? 1 });

export const pasteHint = ({ name }: Host): string => `run on ${name} the line from: aether cluster host command ${name}`;
