/**
 * `npm run csi-sanity -- PROGRAM [FLAGS]`: runs the csi-sanity at that path against both parts of the driver. All three are in a machine of
 * a local cluster, which is destroyed afterwards. The flags go to csi-sanity, and its exit code comes back.
 */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { basename, join, resolve } from "node:path";
import { canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { copyPrograms, fillImage, findMissingTool } from "../../../../../packaging/image.ts";
import { TenantCluster } from "./tenant-cluster.ts";

const [given = "", ...flags] = process.argv.slice(2);
// npm has changed the folder.
const program = resolve(process.env["INIT_CWD"] ?? "", given);
if (given === "" || !existsSync(program)) refuse("give the path of csi-sanity: npm run csi-sanity -- PROGRAM [FLAGS]");
if (!canRunGuests || findMissingTool() !== undefined)
  refuse("this needs Debian for x86-64, after: apt-get update; apt-get install qemu-system-x86 qemu-utils e2fsprogs busybox");

/** The guest's /bin has busybox, whose mount and mke2fs are not those of the image. */
const inGuest = `export PATH=/usr/bin:/bin
node /app/aether-kubernetes.js csi --socket /run/csi.sock --node --access /access.pem >/driver.log 2>&1 &
trap 'kill $!' EXIT
until [ -S /run/csi.sock ]; do kill -0 $! || exit 1; sleep 1; done
program=$1; shift
"$program" --csi.endpoint /run/csi.sock "$@"`;

const cluster = new TenantCluster();
const interrupted = new Promise<number>((end) => process.on("SIGINT", () => end(130)));
try {
  process.exitCode = await Promise.race([run(), interrupted]);
} finally {
  await cluster.dispose();
}
process.exit();

async function run(): Promise<number> {
  process.stderr.write("Starting a local cluster\n");
  await cluster.start();
  process.stderr.write("Booting a machine with the driver\n");
  const settings = `image = "${buildDisk()}"\nmemory = "768MiB"\ncpu = 1\n[stop]\ngrace = "0s"`;
  await cluster.runMachine("worker", settings);
  await cluster.untilBooted("worker");
  cluster.operator.runMs = 3_600_000;
  const sanity = cluster.operator.begin(["exec", "worker", "--", "sh", "-c", inGuest, "sh", basename(program), ...flags]);
  sanity.process.stdout?.pipe(process.stdout);
  sanity.process.stderr?.pipe(process.stderr);
  const code = (await sanity.ended).code ?? 1;
  if (code !== 0) process.stderr.write(`The driver's log:\n${await cluster.inGuest("worker", "cat /driver.log")}\n`);
  return code;
}

/** The example guest, the image's files, csi-sanity and the tenant's credentials. Returns its path. */
function buildDisk(): string {
  const root = join(cluster.operator.folder, "root");
  const disk = join(cluster.operator.folder, "root.raw");
  mkdirSync(root);
  execFileSync("sh", ["-ec", 'busybox cpio -id <"$1"', "sh", imageFiles["initrd"] ?? ""], { cwd: root, stdio: "pipe" });
  fillImage(join(import.meta.dirname, "../../../../.."), root);
  copyPrograms(root, [program]);
  writeFileSync(join(root, "access.pem"), cluster.readAccessForGuests());
  execFileSync("/sbin/mke2fs", ["-q", "-t", "ext4", "-d", root, disk, "300M"]);
  return disk;
}

function refuse(why: string): never {
  process.stderr.write(`error: ${why}\n`);
  process.exit(2);
}
