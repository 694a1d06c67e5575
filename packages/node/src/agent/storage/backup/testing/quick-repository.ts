/**
 * An empty repository whose key is derived at once. `restic init` makes one that costs each call half a second of CPU.
 * The format is that of restic's manual, "References: Design".
 */
import { randomBytes, scryptSync, createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { sealForRestic } from "../repositories/key-file.ts";

interface QuickRepository {
  /** Writes the exclusive lock that a `restic check` on this host leaves if the power fails. `at` is its last renewal. */
  readonly leaveLock: (hostname: string, at: number) => void;
}

/** One of version 1 is not compressed, which saves CPU too. */
export function makeQuickRepository(folder: string, password: string, version: 1 | 2 = 2): QuickRepository {
  for (const name of ["data", "index", "keys", "locks", "snapshots"]) mkdirSync(join(folder, name), { recursive: true });
  const master = randomBytes(64);
  const salt = randomBytes(64);
  const cost = { N: 128, r: 1, p: 1 };
  const part = (from: number, to: number): string => master.toString("base64", from, to);
  const keys = { encrypt: part(0, 32), mac: { k: part(32, 48), r: part(48, 64) } };
  const data = sealForRestic(scryptSync(password, salt, 64, cost), keys).toString("base64");
  const key = JSON.stringify({ created: new Date(), kdf: "scrypt", ...cost, salt: salt.toString("base64"), data });
  writeFileSync(join(folder, "keys", createHash("sha256").update(key).digest("hex")), key);
  const config = { version, id: randomBytes(32).toString("hex"), chunker_polynomial: "36d04f35fc6dff" };
  writeFileSync(join(folder, "config"), sealForRestic(master, config));
  return {
    leaveLock(hostname, at) {
      const lock = sealForRestic(master, { time: new Date(at), exclusive: true, hostname, username: "root", pid: 4321 });
      writeFileSync(join(folder, "locks", createHash("sha256").update(lock).digest("hex")), lock);
    },
  };
}
