/** A large role bundle is built, verified and staged, in turn with tar, zstd and sha256sum by hand. Both sides sync what they write. */
import { execFile } from "node:child_process";
import { randomBytes } from "node:crypto";
import { appendFileSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { report, type Stage } from "../stage.ts";
import type { ArchiveFigures, Phases } from "./tables.ts";

const dist = join(import.meta.dirname, "../../packages/cli/dist");
const files = 12;
const roundsMax = 3;

const byHand: Phases<string> = {
  build: "tar -cf - data | zstd -q > out/role.tar.zst; sha256sum out/role.tar.zst > out/sum; sync out/*",
  verify: "sha256sum --quiet -c out/sum",
  stage: "zstd -dc out/role.tar.zst | tar -xf - -C out; sync out/data/*",
};

const ours: Phases<string> = {
  build: `"$NODE" "$DIST/aether.js" bundle build --spec big.yaml --key key --to out`,
  verify: `"$NODE" "$DIST/aether.js" bundle verify out/big-1.role --signers signers`,
  stage: `AETHER_ROOT="$PWD/out" "$NODE" "$DIST/aetherd.js" bundle stage out/big-1.role --signers signers`,
};

export async function measureArchive({ options }: Stage): Promise<ArchiveFigures> {
  const fileMiB = options.quick ? 16 : 256;
  const rounds = options.quick ? 1 : Math.min(options.rounds, roundsMax);
  const folder = mkdtempSync(join(tmpdir(), "aether-bench-role-"));
  const env = { ...process.env, XDG_CACHE_HOME: folder, NODE: process.execPath, DIST: dist };
  const time = async (script: string) => {
    await promisify(execFile)("/usr/bin/time", ["-f", "%e %U %S %M", "-o", "took", "sh", "-ec", script], { cwd: folder, env });
    const [seconds = NaN, user = NaN, system = NaN, kiB = NaN] = readFileSync(join(folder, "took"), "utf8")
      .split(" ")
      .map(Number);
    return { seconds, cpuSeconds: user + system, peakMiB: kiB / 1_024 };
  };
  const run = async ({ build, verify, stage }: Phases<string>) => {
    // `out` also stands for the host.
    await time("rm -rf out; mkdir -p out/etc; printf 'ID=debian\\nVERSION_CODENAME=bookworm\\n' > out/etc/os-release; sync -f .");
    return { build: await time(build), verify: await time(verify), stage: await time(stage) };
  };
  try {
    const architecture = process.arch === "x64" ? "amd64" : process.arch;
    const head = `schema_version: 2\nbundle_version: 1\ndebian: {suites: [bookworm], architectures: [${architecture}]}\n`;
    writeFileSync(join(folder, "big.yaml"), head);
    // The first build of an installation packs its launcher, which later builds find in the cache.
    await time(`ssh-keygen -q -t ed25519 -N '' -f key; echo "bench $(cat key.pub)" > signers; ${ours.build}`);
    writeFileSync(join(folder, "big.yaml"), `${head}files: [{path: /opt/data, source: data}]\n`);
    writeData(join(folder, "data"), fileMiB);
    const figures: ArchiveFigures = { dataMiB: files * fileMiB, ours: [], byHand: [] };
    for (let round = 1; round <= rounds; round++) {
      report(`round ${round} of ${rounds}`);
      figures.byHand.push(await run(byHand));
      figures.ours.push(await run(ours));
    }
    return figures;
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Two files of three are as the layers of images, which zstd cannot shrink. The third is a program. */
function writeData(folder: string, fileMiB: number): void {
  mkdirSync(folder);
  const program = readFileSync(process.execPath);
  for (let file = 0; file < files; file++)
    for (let mib = 0; mib < fileMiB; mib++) {
      const start = ((file * 7 + mib) % ((program.length >> 20) - 1)) << 20;
      appendFileSync(join(folder, `${file}`), file % 3 === 0 ? program.subarray(start, start + (1 << 20)) : randomBytes(1 << 20));
    }
}
