/**
 * A running cluster of provider hosts, for commands that add, move and remove nodes. A caller that changes it must hold the cluster's
 * lock. Each change goes to the journal, and then to the log. An installation is the record of one node's files on one host.
 */
import { value as reveal } from "effect/Redacted";
import { CloudFailure } from "@aether/cloud/internal/contract/failure";
import { asAnswer } from "@aether/cloud/internal/hosts/failure";
import { isAgentInstallation, nodeOf, type Installation } from "@aether/cloud/internal/hosts/installations";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import { compareConfigurations } from "@aether/core/internal/config/changes";
import { repeatedKey } from "@aether/core/internal/config/hosts-rules";
import { toHost, type Host, type HostsSettings } from "@aether/core/internal/config/hosts-settings";
import { writeJournal, type Journal, type JournalNode } from "../../base/home/journal.ts";
import { requireJournal } from "../../base/provider/local-cluster.ts";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { viewCluster } from "../../base/members/members.ts";
import type { ClusterFolder } from "../../base/home/home.ts";
import { findSecret } from "../../base/pki/cluster-secret.ts";
import { openAuthority } from "../../base/pki/pki.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { onHosts, openHosts } from "../../base/provider/hosts-access.ts";
import { unconfirmedData } from "./confirm-erasure.ts";
import { Installer, pasteHint } from "./installer.ts";
import { saveEndpoints } from "../journal/endpoints.ts";
import { chooseHosts, parseHostEntry, hostOfNode } from "./placement.ts";
import { refuseUnfit } from "./preflight.ts";
import { syncJournal } from "../journal/sync.ts";
import { publishHosts } from "../journal/publish.ts";
import { writeDurably } from "@aether/system/internal/durable-file";

type Role = "member" | "agent";
type Selection = (record: Installation) => boolean;
/** An abandoned installation is that of a former node, whose files are still on its host. */
const isInUse: Selection = ({ abandoned }) => abandoned !== true;

/** A member's file names the token only while that is for the present remote. */
const readTokenScript = "cd /var/lib/aether && grep -q /backup-token node.json && cat backup-token";

export class HostsCluster {
  readonly folder: ClusterFolder;
  readonly #shell: Shell;
  readonly #report: (text: string) => void;
  #journal: Journal & { readonly hosts: HostsSettings };

  private constructor(
    shell: Shell,
    folder: ClusterFolder,
    journal: Journal & { readonly hosts: HostsSettings },
    report: (text: string) => void,
  ) {
    this.#shell = shell;
    this.folder = folder;
    this.#journal = journal;
    this.#report = report;
  }

  static async open(name: string, shell: Shell, report: (text: string) => void = () => undefined): Promise<HostsCluster> {
    const { journal, folder } = await requireJournal(shell.home, name);
    const { hosts, provider } = journal;
    if (hosts !== undefined) return new HostsCluster(shell, folder, { ...journal, hosts }, report);
    const hint =
      provider === "local"
        ? "aether cluster start brings back a lost node"
        : "the leader replaces a lost node after [cloud] heal_after";
    throw new Failure(exit.rejected, `this command is for provider hosts, and ${name} has provider ${provider}`, hint);
  }

  /** For a caller that does not hold the lock yet. */
  static async openSynced(name: string, shell: Shell): Promise<HostsCluster> {
    await syncJournal(shell, name);
    return HostsCluster.open(name, shell);
  }

  get instances(): HostInstances {
    return openHosts(this.#journal.hosts, this.folder, this.#shell, () => publishHosts(this.#shell, this.folder));
  }

  get nodes(): readonly JournalNode[] {
    return this.#journal.identity?.nodes ?? [];
  }

  hostOf(node: JournalNode): Host {
    return hostOfNode(this.#journal.hosts, node);
  }

  /** The host of that name, address or login; else a new one, which is not in the inventory yet. */
  find(text: string): Host {
    const { inventory, nodePort } = this.#journal.hosts;
    const named = inventory.find(({ name, login }) => name === text || login === text);
    if (named !== undefined) return named;
    const host = toHost(parseHostEntry(text), nodePort);
    return inventory.find((known) => repeatedKey(host, [known]) !== null) ?? host;
  }

  /** The hosts that `--host` names, without those that have a node: an interrupted run has used them. */
  async unused(texts: readonly string[]): Promise<readonly Host[]> {
    const used = (await onHosts(() => this.instances.records())).filter(isInUse).map(({ host }) => host);
    return texts.map((text) => this.find(text)).filter(({ name }) => !used.includes(name));
  }

  /** `count` hosts for new nodes, the `named` ones first. `leaving`: a node that does not count for the zones. */
  async choose(count: number, named: readonly Host[], leaving = "", role: Role = "member"): Promise<readonly Host[]> {
    const records = await onHosts(() => this.instances.records());
    const agents = new Map(
      records.filter((one) => isInUse(one) && isAgentInstallation(one)).map((one) => [one.host, nodeOf(one)]),
    );
    // A member can be installed by a script that a person pastes on the host. An agent needs a login.
    const suits = ({ login }: Host): boolean => role === "member" || login !== null;
    const nodeOn = ({ name }: Host): string | undefined =>
      this.nodes.find(({ host }) => host?.name === name)?.name ?? agents.get(name);
    const isFree = (host: Host): boolean => nodeOn(host) === undefined && !records.some((record) => record.host === host.name);
    for (const [at, host] of named.entries()) {
      if (repeatedKey(host, named.slice(0, at)) !== null)
        throw new Failure(exit.usage, `${host.name} is named twice`, "a host has one node");
      if (nodeOn(host) !== undefined)
        throw new Failure(
          exit.rejected,
          `${host.name} has ${nodeOn(host)}`,
          "aether cluster host list shows which hosts are free",
        );
      if (!suits(host))
        throw new Failure(exit.rejected, `${host.name} has no login`, "join it by hand: aether agent token create");
      if (!isFree(host))
        throw new Failure(exit.rejected, `${host.name} has the files of a former node`, `aether cluster host clean ${host.name}`);
    }
    const members = this.nodes.filter(({ name }) => name !== leaving).map((node) => this.hostOf(node));
    // New nodes are spread over the zones, counting only nodes of their own role.
    const used = role === "member" ? members : this.#journal.hosts.inventory.filter(({ name }) => agents.has(name));
    const free = this.#journal.hosts.inventory.filter((host) => isFree(host) && suits(host) && !named.includes(host));
    const chosen = [...named, ...chooseHosts(free, [...used, ...named], count - named.length)];
    if (chosen.length >= count) return chosen.slice(0, count);
    const former = records.find((record) => !isInUse(record));
    const clean = former === undefined ? "" : `\n      or erase a former node: aether cluster host clean ${former.host}`;
    const hint = "name another machine with --host USER@ADDRESS, or add [[hosts]] to the cluster file: aether cluster apply FILE";
    throw new Failure(
      exit.rejected,
      `too few free hosts${role === "agent" ? " with a login" : ""}: ${count} needed, ${chosen.length} free`,
      hint + clean,
    );
  }

  /** Fails unless nodes can be made on these hosts. They must reach each member that answers, except the `leaving` one. */
  async check(
    connection: Connection,
    hosts: readonly Host[],
    ignored: readonly string[],
    leaving = "",
    role: Role = "member",
  ): Promise<void> {
    // Only to fail now, before anything is changed, if the cluster secret is missing or wrong.
    if (role === "member") await this.installer();
    this.#report(`checking ${hosts.map(({ name }) => name).join(", ")}`);
    const view = await viewCluster(connection, this.#shell.home);
    const answering = view.members.filter(({ name, answers }) => answers && name !== leaving).map(({ name }) => name);
    const members = this.nodes.filter(({ name }) => answering.includes(name)).map((node) => this.hostOf(node));
    const { configuration } = await clientOf(connection.api).cluster.get();
    await refuseUnfit(this.instances, {
      hosts,
      members,
      ignored,
      role,
      configuration,
      warn: (text) => this.#warn(text),
      report: this.#report,
    });
  }

  /** Refuses if the journal, from which new nodes get their routes, could not be renewed or was outdated since. */
  async refuseOutdated(api: Api): Promise<void> {
    const { configuration, configurationIndex = 0 } = await clientOf(api).cluster.get();
    const keys = compareConfigurations(configuration, this.#journal.configuration)
      .filter(({ change }) => change !== "scale" && typeof change !== "object")
      .map(({ key }) => key)
      // `aether network` and `cluster protect` change these without a file, and no node is installed with them.
      .filter((key) => !key.startsWith("network.") && key !== "volumes.protect_disk");
    if (configurationIndex === 0 || keys.length === 0) return;
    const hint = "run this again";
    throw new Failure(exit.rejected, `this computer has an older configuration than the cluster: ${keys.join(", ")}`, hint);
  }

  /** Fails when the secret that is found is not this cluster's. */
  async installer(): Promise<Installer> {
    const { name, identity } = this.#journal;
    const secret = await findSecret(this.#journal, this.folder, this.#shell);
    await openAuthority(this.folder.pki, identity?.clusterId ?? "", name, reveal(secret));
    return Installer.open(this.instances, this.#journal, this.folder, secret);
  }

  /** Writes down that the node is on this host, before the host is touched. */
  async place(node: JournalNode, host: Host): Promise<void> {
    await this.include(host, [...this.nodes.filter(({ name }) => name !== node.name), node]);
  }

  /** Writes the journal, with this host in its inventory. */
  async include(host: Host, nodes = this.nodes): Promise<void> {
    const { hosts } = this.#journal;
    if (!hosts.inventory.includes(host)) {
      this.#journal = { ...this.#journal, hosts: { ...hosts, inventory: [...hosts.inventory, host] } };
      this.#warn(`your cluster file lacks ${host.name}; afterwards, print the present one: aether cluster export`);
    }
    await this.#write(nodes);
  }

  /** Installs and enrolls a node that {@link place} has recorded. It then joins by itself. */
  async bringUp(node: JournalNode, withinMs: number): Promise<void> {
    const host = this.hostOf(node);
    await this.#fetchBackupToken(node);
    const installer = await this.installer();
    this.#report(`installing ${node.name} on ${host.name}`);
    await installer.install(node);
    this.#report(host.login === null ? pasteHint(host) : `enrolling ${node.name}`);
    await installer.enrol(node, this.nodes, withinMs);
  }

  /** The token is in no log, and another computer may have changed it. So a new member gets the one that a present member has. */
  async #fetchBackupToken(newNode: JournalNode): Promise<void> {
    const { settings } = this.#journal;
    const { backup } = settings;
    if (backup?.remote == null) return;
    for (const node of this.nodes.filter(({ name }) => name !== newNode.name)) {
      const token = await this.instances.options.logins
        .run(this.hostOf(node), "read the backups' token", readTokenScript)
        .catch(asAnswer);
      if (token instanceof CloudFailure || token.trim() === "") continue;
      await writeDurably(this.folder.backupToken, token, 0o600);
      this.#journal = { ...this.#journal, settings: { ...settings, backup: { ...backup, remoteToken: true } } };
      return;
    }
  }

  /** Starts or stops the node's daemon. Its host may be dead, so a failure is only a warning. */
  async service(node: string, verb: "start" | "stop"): Promise<void> {
    for (const { id, host } of await this.#recordsOf(node, isInUse)) {
      this.#report(`${verb === "stop" ? "stopping" : "starting"} ${node} on ${host}`);
      const done = await this.instances.service(id, verb).catch(asAnswer);
      if (done instanceof CloudFailure) this.#warn(`cannot ${verb} ${node} on ${host}: ${done.message}`);
    }
  }

  /** Marks installations as abandoned: their files stay on the hosts, which cannot be reused before `aether cluster host clean`. */
  async abandon(node: string, which: Selection): Promise<void> {
    for (const record of await this.#recordsOf(node, which)) await this.instances.abandon(record);
  }

  /**
   * Removes the installations of a node from their hosts, or abandons them where that fails. Every command that frees a host comes here, so
   * this is where volumes are guarded: an installation stays if it has data of a volume that `givenUp` does not name.
   */
  async vacate(node: string, which: Selection, givenUp: readonly string[] = []): Promise<void> {
    for (const record of await this.#recordsOf(node, which)) {
      this.#report(`removing ${node} from ${record.host}`);
      const outcome = await this.#removeUnlessItHasData(record, givenUp).catch(asAnswer);
      if (outcome === null) continue;
      await this.instances.abandon(record);
      const kept = isAgentInstallation(record) ? `the files of ${node}` : "its data and the cluster secret";
      const why = outcome instanceof CloudFailure ? outcome.message : outcome;
      this.#warn(`${record.host} keeps ${kept} (${why}); later: aether cluster host clean ${record.host}`);
    }
  }

  /** Resolves with null when it is removed, and else with the reason. */
  async #removeUnlessItHasData(record: Installation, givenUp: readonly string[]): Promise<string | null> {
    const { instances } = this;
    const volumes = unconfirmedData(await instances.storedVolumes(record), givenUp).map(({ volume }) => volume);
    if (volumes.length === 0) {
      await instances.delete(record.id);
      return null;
    }
    await instances.service(record.id, "stop");
    return `it has data of ${volumes.length === 1 ? "volume" : "the volumes"} ${volumes.join(", ")}`;
  }

  /** Uninstalls a node that has left the cluster, and drops it from the journal. */
  async release(node: string): Promise<void> {
    await this.vacate(node, isInUse);
    await this.#write(this.nodes.filter(({ name }) => name !== node));
  }

  /** As {@link release}, but a member's data stays on its host. */
  async retire(node: string, givenUp: readonly string[]): Promise<void> {
    await this.vacate(node, (record) => isInUse(record) && isAgentInstallation(record), givenUp);
    await this.service(node, "stop");
    for (const record of await this.#recordsOf(node, isInUse)) {
      await this.instances.abandon(record);
      this.#warn(`${record.host} keeps its data and the cluster secret; to erase them: aether cluster host clean ${record.host}`);
    }
    await this.#write(this.nodes.filter(({ name }) => name !== node));
  }

  async #recordsOf(node: string, which: Selection): Promise<readonly Installation[]> {
    return (await onHosts(() => this.instances.records())).filter((record) => nodeOf(record) === node && which(record));
  }

  async #write(nodes: readonly JournalNode[]): Promise<void> {
    const { identity } = this.#journal;
    this.#journal = { ...this.#journal, identity: identity && { ...identity, nodes } };
    await writeJournal(this.folder.journal, this.#journal);
    await saveEndpoints(this.#shell.home, this.#journal);
    await publishHosts(this.#shell, this.folder);
  }

  #warn(text: string): void {
    this.#shell.err(`${this.#shell.errIsTerminal ? "\r\u001B[2K" : ""}warning: ${text}\n`);
  }
}
