/**
 * The rate of a log's copy, and the time of a restore to its end beside the same programs by hand. It runs an agent's jobs without a
 * cluster, on Debian's PostgreSQL. Both sides read one repository, whose key is derived at once.
 */
import { execFile } from "node:child_process";
import { mkdtempSync, readdirSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { parseArgs, promisify } from "node:util";
import { deriveIdentity } from "@aether/node/internal/agent/storage/database/log/store-format";
import { TestPostgres } from "@aether/node/internal/agent/storage/database/postgresql/testing/postgres";
import { DatabaseNode, volume } from "@aether/node/internal/agent/storage/database/testing/database-node";

const usage = `node bench/database-restore.ts [--scale 5] [--pieces 10] [--rows 50000] [--rounds 3] [--in /var/tmp]

pgbench makes a database of --scale times 15 MiB. After its base backup, each of --pieces has an update of --rows.
It needs age and zstd, and room for four times the data and the log.`;

const { values } = parseArgs({
  options: {
    scale: { type: "string", default: "5" },
    pieces: { type: "string", default: "10" },
    rows: { type: "string", default: "50000" },
    rounds: { type: "string", default: "3" },
    in: { type: "string", default: "/var/tmp" },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  console.log(usage);
  process.exit(0);
}

const node = new DatabaseNode(mkdtempSync(join(values.in, "aether-replay-")));
const environment = {
  RESTIC_REPOSITORY: node.location,
  RESTIC_PASSWORD: "password",
  RESTIC_CACHE_DIR: join(node.folder, "cache"),
};
const shell = async (script: string): Promise<string> =>
  (await promisify(execFile)("sh", ["-ec", script], { cwd: node.folder, env: { ...process.env, ...environment } })).stdout;

try {
  await node.start();
  await node.postgres.run("pgbench", "--initialize", "--quiet", `--scale=${values.scale}`);
  await node.backUp();
  await measureCopy(Number(values.pieces), Number(values.rows));
  await node.stop();
  const { encrypt } = JSON.parse(await shell("restic cat masterkey")) as { encrypt: string };
  writeFileSync(join(node.folder, "key"), `${deriveIdentity(encrypt)}\n`);
  for (let round = 0; round < Number(values.rounds); round++) await measureRestores(`copy-${round}.0.data`);
} finally {
  await node.close();
}

async function measureCopy(pieces: number, rows: number): Promise<void> {
  const readPosition = async () => Number(await node.postgres.sql("select pg_current_wal_lsn() - '0/0'"));
  const start = await readPosition();
  const accounts = Number(values.scale) * 100_000;
  let copyMs = 0;
  let stalledMs = 0;
  for (let piece = 0; piece < pieces; piece++) {
    const first = (piece * rows) % accounts;
    await node.postgres.sql(
      `update pgbench_accounts set abalance = random() * 1e6 where aid between ${first} and ${first + rows}`,
    );
    // A histogram that is enabled again would count the pause.
    const delays = monitorEventLoopDelay({ resolution: 1 });
    delays.enable();
    copyMs += await time(() => node.ship());
    delays.disable();
    stalledMs = Math.max(stalledMs, delays.max / 1e6);
  }
  const mib = ((await readPosition()) - start) / 2 ** 20;
  const storedMib =
    readdirSync(node.logFolder).reduce((sum, name) => sum + statSync(join(node.logFolder, name)).size, 0) / 2 ** 20;
  console.log(
    `copy: ${mib.toFixed(0)} MiB of log at ${(mib / (copyMs / 1_000)).toFixed(0)} MiB/s, stored in ${storedMib.toFixed(0)} MiB`,
  );
  console.log(`  the event loop stood still for at most ${stalledMs.toFixed(0)} ms`);
}

/** Each side ends when a server on its data takes writes. */
async function measureRestores(copy: string): Promise<void> {
  const oursMs = await time(async () => {
    const { fault } = await node.restore({ kind: "end" }, { volume: copy });
    if (fault !== undefined) throw new Error(fault);
    await serve(node.dataOf(copy), []);
  });
  await shell(`rm -rf volumes/${copy}; sync -f .`);
  const byHandMs = await time(async () => {
    await restoreByHand();
    await serve(join(node.folder, "data"), ["-c", "restore_command=false"]);
  });
  await shell("rm -rf data second log; sync -f .");
  const seconds = (ms: number): string => `${(ms / 1_000).toFixed(2)} s`;
  console.log(`restore: ${seconds(oursMs)} beside ${seconds(byHandMs)} by hand, ${(oursMs / byHandMs).toFixed(2)} times`);
}

/** As docs/guides/storage/databases.md#restore-without-aether has it. */
async function restoreByHand(): Promise<void> {
  await shell(
    `restic restore -q latest --host ${volume} --target data; restic restore -q latest --host changes:${volume} --target second`,
  );
  await shell("cp -a second/changes/. data; mkdir log");
  const [, after = ""] = /log-after=([\w-]+)/.exec(await shell("restic snapshots --json")) ?? [];
  for (const piece of readdirSync(node.logFolder).filter((name) => name > `${after}.z` && name !== "key.age")) {
    await shell(`age -d -i key ${join(node.logFolder, piece)} | zstd -d | tar -x -C log --exclude piece.json`);
    for (const range of readdirSync(join(node.folder, "log")).filter((name) => name.includes("@"))) {
      const [file, offset] = range.split("@");
      await shell(
        `dd if=log/${range} of=log/${file} bs=1M seek=${offset} oflag=seek_bytes conv=notrunc status=none; rm log/${range}`,
      );
    }
  }
  await shell("truncate --size 16M log/*; mv -n log/* data/pg_wal; touch data/recovery.signal");
  await shell(`chown -R --reference=volumes/${volume} data; chmod 700 data`);
}

async function serve(folder: string, options: readonly string[]): Promise<void> {
  const postgres = await TestPostgres.start({ folder, options });
  while ((await postgres.sql("select pg_is_in_recovery()")) !== "f") await postgres.sql("select pg_sleep(0.1)");
  await postgres.close();
}

async function time(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return performance.now() - began;
}
