/** The restore job replays the log of a real PostgreSQL, from a real repository. */
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { canMount, pathOf } from "../backup/testing/servers.ts";
import { makePostgres, readNotes } from "./postgresql/testing/archive.ts";
import { hasPostgres, type PostgresOptions } from "./postgresql/testing/postgres.ts";
import { DatabaseNode, volume } from "./testing/database-node.ts";

const copy = "copy.0.data";
const time = (at: number) => ({ kind: "time", at }) as const;

/** Its base backup has the note "a". */
async function startNode(options: PostgresOptions = { initdb: ["--wal-segsize=1"] }, tenant: string | null = null) {
  const node = new DatabaseNode(fs.mkdtempSync(join(tmpdir(), "aether-replay-")), options, tenant);
  onTestFinished(() => node.close());
  /** It fills more than a segment of the log, and resolves with a time before the next note. */
  async function write(text: string): Promise<number> {
    const filler = "select pg_logical_emit_message(true, '', repeat('x', 1200000))";
    await node.postgres.sql(`begin; ${filler}; insert into notes (text) values ('${text}'); commit`);
    const at = Date.now();
    await sleep(5);
    return at;
  }
  await node.start();
  await node.postgres.sql("create table notes (id serial, text text)");
  await write("a");
  return { node, write, base: await node.backUp() };
}

async function readFolder(folder: string, options: readonly string[] = []): Promise<string> {
  const postgres = makePostgres({ folder, options });
  await postgres.start();
  await vi.waitUntil(async () => (await postgres.sql("select pg_is_in_recovery()")) === "f", { timeout: 30_000, interval: 100 });
  const notes = await readNotes(postgres);
  await postgres.stop();
  return notes;
}

describe.skipIf(!hasPostgres() || pathOf("restic") === undefined)("a restore of a database", { timeout: 240_000 }, () => {
  it("reaches the moment just before it, then an earlier one, then a later one that it has left, and needs no new base backup", async () => {
    const { node, write } = await startNode();
    const afterB = await write("b");
    await node.ship();
    await node.backUp();
    const afterC = await write("c");
    await write("mistake");
    expect(await node.restore(time(afterC))).toEqual({ replayedTo: afterC });
    expect(await readNotes(node.postgres)).toBe("a b c");
    expect([...node.steps]).toContain("replaying the database's log");

    const afterD = await write("d");
    expect(await node.restore(time(afterB))).toEqual({ replayedTo: afterB });
    expect(await readNotes(node.postgres)).toBe("a b");
    expect(await node.restore(time(afterD))).toEqual({ replayedTo: afterD });
    expect(await readNotes(node.postgres)).toBe("a b c d");

    await write("e");
    await node.ship();
    expect(node.needsBase).toBe(false);
    await write("never copied");
    await node.stop("immediate");
    const { replayedTo } = await node.restore({ kind: "end" });
    expect([await readNotes(node.postgres), replayedTo]).toEqual(["a b c d e", expect.toSatisfy((at: number) => at > afterD)]);
    expect(fs.readdirSync(join(node.folder, "volume-jobs")).filter((name) => !name.endsWith(".json"))).toEqual([]);
  });

  it("without a time gives the base backup, and the log goes on from that", async () => {
    const { node, write, base } = await startNode();
    await write("b");
    expect(await node.run({ kind: "restore", from: volume, backup: base })).toEqual({});
    const afterC = await write("c");
    await write("mistake");
    expect(await node.restore(time(afterC))).toEqual({ replayedTo: afterC });
    expect(await readNotes(node.postgres)).toBe("a c");
  });

  it.skipIf(!canMount())("works for a tenant", async () => {
    const { node, write } = await startNode(undefined, "acme");
    const afterB = await write("b");
    await write("mistake");
    expect(await node.restore(time(afterB))).toEqual({ replayedTo: afterB });
    expect(await readNotes(node.postgres)).toBe("a b");
  });

  it("on another node waits for the piece that reaches its time", async () => {
    const { node, write } = await startNode();
    node.canFlush = false;
    const afterB = await write("b");
    await write("c");
    const restored = node.restore(time(afterB), { volume: copy });
    await vi.waitUntil(() => [...node.steps].some((step) => step.startsWith("waiting for the database's node")), 30_000);
    await node.ship();
    expect(await restored).toEqual({ replayedTo: afterB });
    expect([await readFolder(node.dataOf(copy)), await readNotes(node.postgres)]).toEqual(["a b", "a b c"]);
  });

  it.skipIf(!canMount())("in a rebuilt cluster replays to the end, from a repository that is read-only", async () => {
    const { node, write } = await startNode();
    await write("b");
    await node.ship();
    await node.stop("immediate");
    execFileSync("mount", ["--bind", "-o", "ro", node.location, node.location]);
    const rebuilt = { volume: copy, cluster: "c2", replacedClusters: [{ id: "c1", at: Date.now() }] };
    const outcome = await node.restore({ kind: "end" }, rebuilt).finally(() => execFileSync("umount", [node.location]));
    expect([outcome.fault, await readFolder(node.dataOf(copy))]).toEqual([undefined, "a b"]);
  });

  it("to the end does not redo what a restore has left behind, although no piece says so", async () => {
    const { node, write, base } = await startNode();
    await write("mistake");
    const last = await node.backUp();
    const timeline = [{ volume, last, newest: base }];
    await node.stop();
    // Only the note of this restore concerns the volume.
    expect(await node.run({ kind: "restore", from: volume, backup: base }, { volume: copy, timeline })).toEqual({});
    expect((await node.restore({ kind: "end" }, { volume: copy, cluster: "c2" })).fault).toBeUndefined();
    expect(await readFolder(node.dataOf(copy))).toBe("a");
  });

  it("fails at a damaged piece, and leaves the database running", async () => {
    const { node, write } = await startNode();
    await write("b");
    const piece = await node.ship();
    const afterC = await write("c");
    const name = fs.readdirSync(node.logFolder).find((each) => each.startsWith(piece ?? "none")) ?? "";
    fs.truncateSync(join(node.logFolder, name), 300);
    const outcome = await node.restore(time(afterC));
    expect(outcome).toEqual({
      replayFault: "damaged_log",
      fault: expect.stringContaining(`${name} in the repository is damaged`),
    });
    expect(await readNotes(node.postgres)).toBe("a b c");
  });

  it.skipIf(["age", "zstd", "script"].some((program) => pathOf(program) === undefined))(
    "can be done by hand, as the manual says",
    async () => {
      const { node, write } = await startNode({});
      await write("b");
      await node.ship();
      const afterC = await write("c");
      await write("mistake");
      await node.ship();

      const here = fs.mkdtempSync(join(node.folder, "by-hand-"));
      fs.chmodSync(here, 0o755);
      const env = { PATH: process.env["PATH"], HOME: here, RESTIC_REPOSITORY: node.location, RESTIC_PASSWORD: "password" };
      const shell = (script: string): string => execFileSync("sh", ["-ec", script], { cwd: here, env, encoding: "utf8" });
      const snapshots = shell("restic snapshots --json");
      const tagOf = (name: string): string => new RegExp(`"${name}=([^"]+)"`).exec(snapshots)?.[1] ?? "";
      shell(readScript("volume-restore.md", "restic restore latest").replaceAll("5f3a9c1e", tagOf("capture")));

      // age asks for a passphrase only on a terminal.
      const command = `set -e; LOG=${node.logFolder} AFTER=${tagOf("log-after")}\n${readScript("databases.md", "restic cat masterkey")}`;
      const terminal = spawn("script", ["-qec", command, "/dev/null"], { cwd: here, env: { ...env, SHELL: "/bin/sh" } });
      let printed = "";
      terminal.stdout.on("data", (text) => (printed += String(text)));
      await vi.waitUntil(() => printed.includes("passphrase"), 30_000);
      terminal.stdin.write(`${/"encrypt": "(.*)"/.exec(printed)?.[1]}\n`);
      expect([(await once(terminal, "close"))[0], printed]).toEqual([0, expect.any(String)]);

      shell(`chown -R --reference=${node.postgres.folder} data; chmod 700 data`);
      const settings = [
        "restore_command=false",
        `recovery_target_time=${new Date(afterC + 1).toISOString().replace("T", " ").replace("Z", "+00")}`,
        "recovery_target_action=promote",
      ];
      expect(
        await readFolder(
          join(here, "data"),
          settings.flatMap((setting) => ["-c", setting]),
        ),
      ).toBe("a b c");
    },
  );
});

function readScript(page: string, start: string): string {
  const text = fs.readFileSync(join(dirname(import.meta.dirname), "../../../../../docs/guides/storage", page), "utf8");
  return (
    text
      .split("```sh\n")
      .find((block) => block.startsWith(start))
      ?.split("```")[0] ?? "false"
  );
}
