/** The product's controllers of backups, with repositories on simulated disks, mirrored over the simulated network, and a modelled remote. */
import type { Command } from "@aether/core/internal/kernel/command";
import { joinedMembers } from "@aether/core/internal/cluster/member/state";
import { BackupController } from "@aether/node/internal/cluster/backup/controller";
import type { MirrorSource } from "@aether/node/internal/cluster/backup/mirror";
import type { BackupPort } from "@aether/node/internal/cluster/backup/passes";
import { Pusher } from "@aether/node/internal/cluster/backup/pusher";
import { packsFolder, RepositoryHome } from "@aether/node/internal/cluster/backup/repository-home";
import type { Log } from "@aether/node/internal/base/process/log";
import { BackupWriter } from "@aether/store/internal/backup/backup-writer";
import { wholeFile, type FileFolder } from "@aether/store/internal/file-folder";
import type { FolderTree } from "@aether/store/internal/folder-tree";
import type { Pushed } from "@aether/store/internal/git/remote";
import { Repository } from "@aether/store/internal/git/repository";
import { makePace } from "@aether/store/internal/pace";
import type { Answer } from "@aether/store/internal/types";
import { Device } from "../disk/device.ts";
import { clusterId, clusterName } from "../world/names.ts";
import type { Running } from "./node.ts";
import type { StartParts } from "./start.ts";

/** What a running process shows to other members. */
export interface ServedBackups {
  readonly home: RepositoryHome;
  readonly controller: BackupController;
}

const answerMs = 2_000;

export function backupPort(parts: StartParts, { store, gateway }: Running, log: Log): BackupPort {
  const { cluster, node, clock } = parts;
  const home = new SimHome(parts);
  const actor = { name: node.name, role: "member" } as const;
  const submit = (command: Command) => new Promise<Answer>((done) => store.submit({ command, actor, request: null }, done));
  const common = { cluster: { id: clusterId, name: clusterName }, dir: home.dir, store, submit, log, now: () => clock.now() };
  const controller = new BackupController({
    ...common,
    settings: { enabled: cluster.plan.automaticBackups, intervalMs: 3_600_000, debounceMs: 100 },
    home,
    openWriter: async () => {
      await home.repository();
      const pace = makePace(common.now, (ms, f) => void clock.after(ms, f));
      return BackupWriter.open({ ...common, registry: cluster.rules, pace, timing: clock, tree: home.tree });
    },
    caughtUp: async () => typeof (await gateway.barrier(answerMs)) === "number",
    thingsIn: () => Promise.resolve(0),
    peers: () =>
      joinedMembers(store.world).flatMap(({ name, member }) =>
        name === node.name ? [] : [{ node: name, member, source: createMirrorSource(parts, name) }],
      ),
    onRecorded: () => undefined,
    stopTidying: () => Promise.resolve(),
    wallClock: parts.clusterClock.now,
    pause: (ms) => new Promise((resume) => clock.after(ms, resume)),
  });
  const push = async (): Promise<Pushed> => {
    const head = await home.head().catch(() => null);
    // While faults are injected, one push in five fails.
    const fails = cluster.world.now < cluster.faultsEndAt && cluster.stream("remote").chance(0.2);
    if (head === null || fails) return { ok: false, kind: "unreachable", why: "the modelled remote does not answer" };
    return { ok: true, pushed: head, as: head, bytes: 0, objects: 0 };
  };
  const pusher = new Pusher({ ...common, remote: "/remote.git", push });
  node.backups = { home, controller };
  return {
    current: {
      passes: { write: (wakeIn, world) => controller.poll(wakeIn, world), push: (wakeIn, world) => pusher.poll(wakeIn, world) },
    },
  };
}

/**
 * How this node reads the backups of the member `name`. Request and answer cross the simulated network, and either may be lost. A failure
 * at that member shows here as a timeout.
 */
function createMirrorSource({ cluster, node, process }: StartParts, name: string): MirrorSource {
  const { world, network } = cluster;
  const chance = cluster.stream("mirrors");
  const ask = <T>(serve: (served: ServedBackups) => Promise<T>): Promise<T> =>
    new Promise((resolve, reject) => {
      world.after(answerMs, process, "mirror timeout", () => reject(new Error(`${name} does not answer`)));
      const answer = (value: T): void =>
        network.pass(name, node.name, chance, () => world.within(process, "mirror answer", () => resolve(value)));
      network.pass(node.name, name, chance, () => {
        const { process: asked, backups } = cluster.nodes.find((other) => other.name === name) ?? {};
        if (asked && backups) world.within(asked, "mirror request", () => void serve(backups).then(answer, () => undefined));
      });
    });
  return {
    listing: () => ask(({ home, controller }) => home.listing(controller.writes)),
    async *read(file) {
      yield await ask(({ home }) => wholeFile(home.packs, file));
    },
  };
}

/** The member's repository of backups, on its simulated disk. */
class SimHome extends RepositoryHome {
  readonly #parts: StartParts;
  readonly #device: Device;
  #opened: Promise<Repository> | null = null;

  constructor(parts: StartParts) {
    super("backup.git");
    const { cluster, node, process } = parts;
    this.#parts = parts;
    this.#device = new Device(cluster.world, process, () => node.deviceFaults(), cluster.stream(`backups/${node.name}`));
  }

  get tree(): FolderTree {
    const { cluster, node } = this.#parts;
    return node.disk.backups.open(this.#device, cluster.stream(`backup files/${node.name}`));
  }

  override get root(): FileFolder {
    return this.tree.folder("");
  }

  override get packs(): FileFolder {
    return this.tree.folder(packsFolder);
  }

  override repository(): Promise<Repository> {
    this.#opened ??= Repository.create(this.dir, this.tree).catch((error: unknown) => {
      this.#opened = null;
      throw error;
    });
    return this.#opened;
  }

  override moveAside(): Promise<string> {
    this.#parts.node.disk.backups.clear();
    this.#opened = null;
    return Promise.resolve("nowhere");
  }
}
