/**
 * A guest writes numbered records to two disks. It is backed up meanwhile, migrates with a snapshot, and comes back in a new cluster that
 * has only the repository and its secrets (docs/guides/storage/volume-restore.md).
 */
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { globSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { buildImage, canRunGuests, has, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { clusterFileTemplate } from "@aether/core/internal/config/template";
import { Operator } from "../testing/operator.ts";

const MiB = 2 ** 20;
const secrets = { "backup/password": "a password", "pc/tpm": randomBytes(32).toString("hex") };

/**
 * At each boot it notes the last record of each disk, and how many there are. It never syncs, and its kernel writes nothing back by itself.
 * So only a freeze brings records to the disks.
 */
const writer = `echo 0 >/proc/sys/vm/dirty_writeback_centisecs
touch /records /data/records
for file in /records /data/records; do tail -n 1 $file; wc -l <$file; done >/run/found
n=$(wc -l </records)
while :; do n=$((n + 1)); echo $n >>/records; echo $n >>/data/records; sleep 0.2; done`;

/** TPM2_ReadClock. Byte 29 of its answer is the lowest of resetCount, which counts the boots of this TPM. */
const tpmBoots = String.raw`(exec 3<>/dev/tpm0; printf '\200\1\0\0\0\12\0\0\1\201' >&3; dd bs=64 count=1 <&3 2>/dev/null | od -An -j29 -N1 -tu1)`;

const workloadFile = (repository: string): string => `name = "pc"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "${imageFiles["disk.raw"]}"
memory = "160MiB"
tpm = true
tpm_key = "\${secrets:pc/tpm}"
command = '''${writer}'''
health = { command = ["test", "-e", "/run/found"], interval = "3s", timeout = "1m", failures = 1000 }
backup = { repository = "${repository}", password = "\${secrets:backup/password}", max_pause = "1m", keep_last = 2 }
volumes = [
  { name = "root", path = "/", size = "48MiB", driver = "qcow2" },
  { name = "data", path = "/data", size = "64MiB", driver = "qcow2" },
]`;

describe.skipIf(!canRunGuests || !has("swtpm") || !has("restic"))(
  "a machine that writes to two disks",
  { timeout: 600_000 },
  () => {
    let operator: Operator;
    let repository: string;
    const backups: { id: string; atLeast: number; atMost: number; readBytes: number }[] = [];

    async function aether(...words: string[]): Promise<string> {
      const { code, stdout, stderr } = await operator.run(...words);
      expect(code, `${words.join(" ")}\n${stdout}${stderr}`).toBe(0);
      return stdout + stderr;
    }
    const inGuest = async (script: string) =>
      (await aether("exec", "pc", "--", "sh", "-ec", script)).trim().split(/\s+/).map(Number);
    const lastRecord = async (): Promise<number> => (await inGuest("tail -n 1 /data/records"))[0] ?? 0;
    const nodeOf = async (name: string) => (await operator.json<WorkloadShown>("workload", "show", name)).volumes[0]?.node ?? "";

    async function formCluster(name: string): Promise<void> {
      operator = new Operator(name, clusterFileTemplate({ provider: "local", name }));
      Object.assign(operator.env, { AETHER_VM_NETWORK: "isolated" });
      operator.runMs = 500_000;
      await aether("cluster", "bootstrap", "--config", operator.file);
      for (const [path, value] of Object.entries(secrets)) {
        writeFileSync(join(operator.folder, "secret"), value);
        await aether("secret", "set", path, `@${join(operator.folder, "secret")}`);
      }
    }

    async function destroyCluster(): Promise<void> {
      await operator.run("cluster", "destroy", "--yes", "--volumes");
      await operator.dispose();
    }

    async function backUp(): Promise<void> {
      const atLeast = await lastRecord();
      const { outcome } = await operator.json<JobShown>("workload", "backup", "create", "pc");
      expect(outcome.capture?.consistency).toBe("quiesced");
      backups.push({ id: outcome.backup?.id ?? "", atLeast, atMost: await lastRecord(), readBytes: outcome.readBytes ?? 0 });
    }

    /** The freeze may fall between the two writes of one record. */
    function expectMomentOf(backup: (typeof backups)[number] | undefined, [root = 0, data = 0]: readonly number[]): void {
      expect([data, data + 1]).toContain(root);
      expect(data).toBeGreaterThanOrEqual(Math.max(1, backup?.atLeast ?? Infinity));
      expect(data).toBeLessThan(backup?.atMost ?? 0);
    }

    /** Of a machine that is off. */
    function readLastRecords(workload: string, node: string): readonly number[] {
      return ["root", "data"].map((name) => {
        const [image = ""] = globSync(join(operator.clusterFolder, `agents/${node}/**/volumes/${workload}.0.${name}/disk.qcow2`));
        const raw = join(operator.folder, "disk.raw");
        execFileSync("qemu-img", ["convert", "-f", "qcow2", "-O", "raw", image, raw]);
        return Number(
          execFileSync("debugfs", ["-R", "cat /records", raw], { encoding: "utf8", stdio: "pipe" }).trim().split("\n").at(-1),
        );
      });
    }

    beforeAll(async () => {
      buildImage();
      repository = mkdtempSync(join(tmpdir(), "aether-repository-"));
      makeQuickRepository(repository, secrets["backup/password"]);
      await formCluster("machine");
      writeFileSync(join(operator.folder, "pc.toml"), workloadFile(repository));
      await aether("run", join(operator.folder, "pc.toml"));
    }, 900_000);

    afterAll(async () => {
      await destroyCluster();
      rmSync(repository, { recursive: true, force: true });
    }, 300_000);

    it("is backed up under load, and after a migration with a snapshot only its changes are read", async () => {
      await inGuest(
        "dd if=/dev/urandom of=/data/ballast bs=1M count=8 2>/dev/null; for n in 1 2 3 4; do cp /data/ballast /data/copy$n; done",
      );
      await backUp();
      await aether("workload", "snapshot", "create", "pc", "--name", "before");
      await aether("workload", "migrate", "pc", "--to", (await nodeOf("pc")) === "n1" ? "n2" : "n1");
      await backUp();
      expect(backups[0]?.readBytes).toBeGreaterThan(50 * MiB);
      expect(backups[1]?.readBytes).toBeLessThan(0.8 * (backups[0]?.readBytes ?? 0));
      expect(await aether("workload", "backup", "list", "pc")).toMatch(
        new RegExp(`${backups[0]?.id} .* frozen by the guest agent\n${backups[1]?.id} `),
      );
    });

    it("comes back under another name, and in place on another node only with consent", async () => {
      await aether("workload", "stop", "pc");
      await aether("workload", "restore", "pc", "--as", "copy", "--stopped");
      expectMomentOf(backups[1], readLastRecords("copy", await nodeOf("copy")));

      const other = (await nodeOf("pc")) === "n1" ? "n2" : "n1";
      const words = ["workload", "restore", "pc", "--backup", backups[0]?.id ?? "", "--node", other];
      expect((await operator.run(...words)).stderr).toMatch(
        /the present data of pc\.0\.data [^]* replaces its disks with backup [^]*--yes/,
      );
      const said = await aether(...words, "--yes");
      expect(said).toContain(`pc on ${other} is restored from backup ${backups[0]?.id}`);
      expect(await aether("volume", "backup", "list", "pc.0.data")).toContain("after a restore");
      expectMomentOf(backups[0], readLastRecords("pc", other));
    });

    it("boots in a new cluster with both disks at one record, and with its TPM", async () => {
      await destroyCluster();
      await formCluster("second");
      expect((await operator.run("workload", "restore", "pc")).stderr).toContain("--repository");
      await aether("workload", "restore", "pc", "--repository", repository);
      const [root = 0, rootCount, data = 0, dataCount, boots] = await inGuest(
        `cat /run/found; ${tpmBoots}; cmp /data/ballast /data/copy4`,
      );
      // The newest state is the one that the restore in place has gone back to.
      expectMomentOf(backups[0], [root, data]);
      expect([rootCount, dataCount, boots]).toEqual([root, data, 2]);
      expect(await aether("workload", "list")).not.toContain("repository-");
    });
  },
);
