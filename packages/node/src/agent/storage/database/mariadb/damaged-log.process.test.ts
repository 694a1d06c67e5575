/** A real server's binary log, damaged after a crash. No restore may lack an acknowledged row without a word. */
import { readFileSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { beforeEach, describe, expect, it } from "vitest";
import { readLogFiles } from "./binary-log.ts";
import { Archive } from "./testing/archive.ts";
import { hasMariadb, type Major } from "./testing/mariadb.ts";
import { scanFile } from "./transactions.ts";

const insert = (id: number): string => `INSERT INTO shop.orders VALUES (${id}, 'row ${id}');`;
const idsSql = "SELECT GROUP_CONCAT(id ORDER BY id) FROM shop.orders";
const end = { kind: "end" } as const;

/** No piece has what `sql` writes. `from` is where that begins in the first file. */
async function crashAfter(major: Major, sql: string, signal: "SIGKILL" | "SIGTERM" = "SIGKILL") {
  const archive = await Archive.start({ major });
  await archive.source.sql("CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY, note TEXT);");
  await archive.copyLog();
  await archive.backUp();
  await archive.copyLog();
  await archive.source.sql(sql);
  await archive.source.stop(signal);
  const path = join(archive.source.folder, "aether-bin.000001");
  const read = () => readLogFiles(archive.source.folder, archive.cursor ?? "");
  return { archive, path, read, whole: readFileSync(path), from: Number(archive.cursor?.split(" ")[1]) };
}

/** The event with that row's statement then seems to end 16 MiB after the file. Its text follows the header, whose length is at 9. */
function damageLength(file: Buffer, id: number): Buffer {
  const eventAt = file.indexOf(insert(id).slice(0, -1)) - 19;
  return Buffer.from(file).fill(1, eventAt + 12, eventAt + 13);
}

describe.for(["10", "11"] as const)("the log of a crashed MariaDB %s", (major) => {
  beforeEach(({ skip }) => skip(!hasMariadb(major)));

  it("tells each damaged byte from each cut, whatever kind of transaction is the last", async () => {
    const sql = `${insert(1)} CREATE TABLE shop.a (id INT) ENGINE=MyISAM; INSERT INTO shop.a VALUES (1);`;
    const { path, whole, from } = await crashAfter(major, sql);
    await using file = await open(path);
    const ends: number[] = [];
    await scanFile(file, from, (transaction) => ends.push(transaction.end) > 0);
    expect(ends).toHaveLength(3);
    const findEnding = async (bytes: Buffer, start: number) => {
      writeFileSync(path, bytes);
      return (await scanFile(file, start, () => true)).ending;
    };
    for (const [count, last] of ends.entries()) {
      const start = ends[count - 1] ?? from;
      for (let at = start; at < last; at++) {
        const ending = await findEnding(whole.subarray(0, last).with(at, whole.readUInt8(at) ^ 1) as Buffer, start);
        expect(ending, `damaged at ${at}`).toBe("damaged");
        expect(await findEnding(whole.subarray(0, at), start), `cut at ${at}`).toBe("open");
      }
    }
  });

  it("gives the rows before the damage, and claims no later time", async () => {
    const { archive, path, whole } = await crashAfter(major, `${insert(1)} DO SLEEP(1); ${insert(2)} ${insert(3)} DO SLEEP(1);`);
    const crashedAt = Date.now();
    writeFileSync(path, damageLength(whole, 2));
    const changes = await archive.copyFiles();
    expect(changes?.damagedAt).toContain("aether-bin.000001");
    expect(changes?.at).toBeLessThan(crashedAt - 2_000);
    expect(changes?.at).toBeGreaterThan(crashedAt - 60_000);
    expect(await (await archive.restore(end)).sql(idsSql)).toBe("1");
  });

  it("gives the rows before a file that is lost or cut short", async () => {
    const rotate = "FLUSH BINARY LOGS;";
    const { archive, read, whole } = await crashAfter(major, `${insert(1)} ${rotate} ${insert(2)} ${rotate} ${insert(3)}`);
    const second = join(archive.source.folder, "aether-bin.000002");
    truncateSync(second, readFileSync(second).indexOf("row 2"));
    const ofCut = await read();
    expect(ofCut?.damagedAt).toBe("aether-bin.000002");
    expect(ofCut?.ranges.at(-1)?.name).toBe("aether-bin.000001");
    expect(ofCut?.ranges.at(-1)?.to).toBeGreaterThan(whole.indexOf("row 1"));
    rmSync(second);
    expect(await read()).toMatchObject({ damagedAt: "the file after aether-bin.000001", ranges: ofCut?.ranges });
    rmSync(join(archive.source.folder, "aether-bin.000003"));
    expect(await read()).toMatchObject({ damagedAt: "the file after aether-bin.000001", ranges: ofCut?.ranges });
  });

  it("has a gap if its last events are wiped before the server starts again, because the tables keep those rows", async () => {
    const { archive, path, read, whole } = await crashAfter(major, `${insert(1)} ${insert(2)}`);
    const wipe = (file: Buffer): Buffer => Buffer.from(file).fill(0, file.indexOf(insert(2).slice(0, -1)) - 19);
    writeFileSync(path, wipe(whole));
    await archive.source.start();
    expect(await archive.source.sql(idsSql)).toBe("1,2");
    expect.soft(await archive.copyLog({ isStored: false })).toBe("begins");
    await archive.source.stop();
    expect.soft((await read())?.damagedAt).toBe("aether-bin.000001");
  });

  it.for([
    { sign: "the next file's list of GTIDs", signal: "SIGKILL" },
    { sign: "its mark of a closed file", signal: "SIGTERM" },
  ] as const)("shows by $sign that its end is lost", async ({ signal }) => {
    const sql = `${insert(1)} SET gtid_domain_id = 7; ${insert(2)}`;
    const { archive, path, read, whole, from } = await crashAfter(major, sql, signal);
    const cuts = [from, whole.indexOf("row 2")];
    for (const cut of signal === "SIGTERM" ? cuts : []) {
      writeFileSync(path, whole.subarray(0, cut));
      expect.soft((await read())?.damagedAt, `cut at ${cut}`).toBe("aether-bin.000001");
    }
    writeFileSync(path, whole);
    await archive.source.start();
    for (const cut of cuts) {
      writeFileSync(path, whole.subarray(0, cut));
      expect.soft((await read())?.damagedAt, `cut at ${cut}`).toBe("aether-bin.000001");
      expect.soft(await archive.copyLog({ isStored: false }), `cut at ${cut}`).toBe("begins");
    }
    writeFileSync(path, whole);
    expect((await read())?.damagedAt).toBeUndefined();
    expect(await archive.copyLog()).toBe("continues");
  });

  it("has a gap if the server starts again, and fails a replay that meets the damage", async () => {
    const { archive, path, whole } = await crashAfter(major, `${insert(1)} ${insert(2)} ${insert(3)}`);
    await archive.source.start();
    await archive.source.sql(insert(4));
    writeFileSync(path, damageLength(whole, 2));
    expect.soft(await archive.copyLog({ isStored: false })).toBe("begins");

    writeFileSync(path, whole);
    expect(await archive.copyLog()).toBe("continues");
    const damaged = archive.pieces.map((piece) =>
      piece.map((range) => (range.bytes.includes("row 2") ? { ...range, bytes: damageLength(range.bytes, 2) } : range)),
    );
    await expect(archive.restore(end, damaged)).rejects.toThrow("damaged at aether-bin.000001");
  });
});
