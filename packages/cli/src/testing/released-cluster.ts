/**
 * The cluster that a release left behind (fixtures/releases), put in place for a process test, stopped. Its
 * ports are part of its data, so one test at a time has it; the others wait.
 */
import { execFileSync } from "node:child_process";
import { lstatSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:net";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { issueMember, issuePeople, openAuthority } from "../base/pki/pki.ts";
import { Operator } from "./operator.ts";
import { firstFixture, folderOf, previousFixture, type ReleaseFixture } from "./release-fixtures.ts";

/** An archive of a release's folder. */
interface Recording {
  readonly archive: string;
  /** The folder in which the cluster ran. */
  readonly madeIn: string;
  readonly basePort: number;
  readonly nodes: readonly string[];
}

export class ReleasedCluster extends Operator {
  private readonly claim: Server;
  private readonly recording: Recording;

  private constructor(claim: Server, recording: Recording) {
    super("released", "");
    this.claim = claim;
    this.recording = recording;
  }

  /** Waits for its turn, at most as long as the test may take. */
  static async open(release: ReleaseFixture = firstFixture): Promise<ReleasedCluster> {
    const cluster = await ReleasedCluster.unpack({
      archive: join(folderOf(release), "data.tar.zst"),
      madeIn: `/tmp/aether-${release.commit}`,
      basePort: release.basePort,
      nodes: ["n1", "n2", "n3"],
    });
    // The first release wrote none.
    if (release === firstFixture) rmSync(join(cluster.clusterFolder, "pki/ca.key"));
    return cluster;
  }

  /** The cluster that 0.6.0 made and 0.8.0 upgraded. */
  static async openUpgraded(): Promise<ReleasedCluster> {
    const madeIn = "/tmp/aether-711b12f-upgraded";
    const archive = join(folderOf(previousFixture), "upgraded.tar.zst");
    const cluster = await ReleasedCluster.unpack({ archive, madeIn, basePort: 19_511, nodes: ["n1"] });
    // Its log names the restic repository and the git source by their paths. A test that was killed has left its link.
    rmSync(madeIn, { force: true });
    symlinkSync(cluster.folder, madeIn);
    return cluster;
  }

  private static async unpack(recording: Recording): Promise<ReleasedCluster> {
    const cluster = new ReleasedCluster(await claimPorts(recording), recording);
    execFileSync("tar", ["-x", "-C", cluster.folder], { input: zstdDecompressSync(readFileSync(recording.archive)) });
    const folder = cluster.clusterFolder;
    const withPaths = [cluster.file, join(cluster.home, "config.toml"), join(folder, "bootstrap.json")];
    for (const node of readdirSync(join(folder, "nodes"))) withPaths.push(join(folder, "nodes", node, "node.json"));
    for (const file of withPaths) writeFileSync(file, readFileSync(file, "utf8").replaceAll(recording.madeIn, cluster.folder));
    await cluster.renewCertificates();
    return cluster;
  }

  /** The git repository that it pushed its backups to. */
  get remote(): string {
    return join(this.folder, "remote.git");
  }

  override async dispose(): Promise<void> {
    await super.dispose();
    if (lstatSync(this.recording.madeIn, { throwIfNoEntry: false })?.isSymbolicLink()) rmSync(this.recording.madeIn);
    await new Promise((resolve) => this.claim.close(resolve));
  }

  /** The test outlives certificates: those that have expired are issued again from the secret. */
  private async renewCertificates(): Promise<void> {
    const clusterId = this.journal().identity?.clusterId ?? "";
    const secret = readFileSync(join(this.clusterFolder, "secret"), "utf8").trim();
    const authority = await openAuthority(join(this.clusterFolder, "pki"), clusterId, this.cluster, secret);
    for (const node of this.recording.nodes) await issueMember(authority, node);
    await issuePeople(authority);
  }
}

/** Whoever listens on the port below the members' has theirs. */
async function claimPorts({ basePort }: Recording): Promise<Server> {
  for (;;) {
    const server = createServer();
    const taken = await new Promise<boolean>((resolve) => {
      server.once("error", () => resolve(true));
      server.listen({ host: "127.0.0.1", port: basePort - 1, exclusive: true }, () => resolve(false));
    });
    if (!taken) return server;
    await new Promise((resolve) => setTimeout(resolve, 250));
  }
}
