/** MySQL is recognised, and backed up as any other volume: its official image has neither XtraBackup nor mysqlbinlog. */
import type { Engine } from "../engine.ts";
import { setPassword } from "../mariadb/password.ts";
import { readBytes } from "../folder-files.ts";
import { detachCopy } from "./detach.ts";

const obstacle = "MySQL's image has no program that copies a running server, so its volume is backed up as any other";
const refuse = () => Promise.reject(new Error(obstacle));

export const mysql: Engine = {
  async recognise(folder) {
    // The first page of the data dictionary has the version of the server that has last upgraded it, such as 80410.
    const field = await readBytes(folder, "mysql.ibd", 8, 4);
    // Before version 8, the definition of a system table has it.
    const older = await readBytes(folder, "mysql/db.frm", 51, 4);
    let id = older?.length === 4 ? older.readUInt32LE() : 0;
    if (field?.length === 4) id = field.readUInt32BE();
    if (id < 50_000 || id > 999_999) return null;
    return { engine: "mysql", version: `${Math.floor(id / 10_000)}.${Math.floor(id / 100) % 100}` };
  },
  findObstacle: async () => obstacle,
  backUp: refuse,
  readLog: refuse,
  releaseLog: refuse,
  stopKeepingLog: async () => undefined,
  detachCopy,
  setPassword,
  prepare: refuse,
};
