/** Compares the cluster's backups with the model, and with those that it has listed before. Each check throws a {@link Fault}. */
import { eventually } from "../eventually.ts";
import { volumeOf } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import { listDeployed, listLostBackups, stores, type Application, type ListedBackup, type Model } from "./model.ts";
import { type Nodes, patienceMs, pollMs } from "./nodes.ts";
import type { Terminal } from "./terminal.ts";

interface BackupList {
  readonly backups: readonly (ListedBackup & { readonly madeFor?: string })[];
  readonly nextBackupAt?: number | null;
  readonly undo?: unknown;
}

export class BackupChecks {
  readonly #terminal: Terminal;
  readonly #nodes: Nodes;
  /** For each backup, the application that listed it first. */
  readonly #owners = new Map<string, string>();
  /** What each volume listed at the last check, by its application's owner and its store. */
  readonly #listed = new Map<string, readonly ListedBackup[]>();

  constructor(terminal: Terminal, nodes: Nodes) {
    this.#terminal = terminal;
    this.#nodes = nodes;
  }

  /** `subject` is the step's application. The others are checked too, because a command may harm a bystander. */
  async check(model: Model, subject: Application, isNew: boolean): Promise<void> {
    // A new volume knows of earlier backups only when its node has read the repository.
    if (isNew) await this.#terminal.run({ line: `app backup list ${subject.settings.name} --refresh` });
    for (const application of listDeployed(model)) await this.#checkVolumes(application);
    if (subject.presence === "deployed") await this.#checkWhole(subject);
  }

  /** Every volume has a next backup, and has lost none but by the retention that the manual states. */
  async #checkVolumes(application: Application): Promise<void> {
    const { owner, settings } = application;
    const volumes = (await this.#nodes.listVolumes()).filter(({ fullName }) => fullName?.startsWith(`${settings.name}/`));
    for (const { id, fullName = id } of volumes) {
      const { backups } = await eventually(patienceMs, pollMs, async () => {
        const list = await this.#nodes.get<BackupList>(`volume-backups/${id}`);
        if (typeof list.nextBackupAt !== "number") throw new Fault("a volume under a policy has no next backup", fullName);
        return list;
      });
      this.#checkOwner(owner, backups);
      const store = stores.find((each) => volumeOf(application, each) === fullName);
      if (store === undefined) continue;
      const lost = listLostBackups(this.#listed.get(`${owner} ${store}`) ?? [], backups);
      this.#listed.set(`${owner} ${store}`, backups);
      if (lost.length > 0) throw new Fault("a volume has lost a backup that no plan named", `${lost.join(" ")} of ${fullName}`);
    }
  }

  async #checkWhole({ owner, settings, backups, replaced }: Application): Promise<void> {
    const path = `applications/${settings.name}/backups`;
    const whole = await this.#nodes.get<BackupList>(path);
    this.#checkOwner(owner, whole.backups);
    for (const { period } of backups) {
      const id = this.#terminal.variables.get(`backup${period}`);
      if (!whole.backups.some((backup) => backup.id === id)) throw new Fault("a backup is no longer listed", `${id} of ${owner}`);
    }
    if (!stores.every((store) => store in replaced)) return;
    // A node that has just returned must first report the data that it has set aside.
    await eventually(patienceMs, pollMs, async () => {
      const { undo } = await this.#nodes.get<BackupList>(path);
      const command = `$ aether app restore ${settings.name} --undo`;
      if (undo === null) throw new Fault("the data that a restore has replaced cannot be brought back", command);
    });
  }

  #checkOwner(owner: string, backups: BackupList["backups"]): void {
    for (const { id } of backups.filter(({ madeFor }) => madeFor === undefined)) {
      const firstOwner = this.#owners.get(id) ?? owner;
      this.#owners.set(id, firstOwner);
      if (firstOwner !== owner)
        throw new Fault("a backup of another application is listed", `${id} of ${firstOwner}, at ${owner}`);
    }
  }
}
