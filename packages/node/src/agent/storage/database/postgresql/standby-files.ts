/** The files of a data folder by which the agent steers a primary and its standby without a connection. */
import { randomUUID } from "node:crypto";
import { open, rename, rm } from "node:fs/promises";
import { isOutOfRoom } from "../../../disk-reserve.ts";
import { setAccess } from "../../../workloads/runtime/container/filling/open-folder.ts";
import type { ServerRun } from "../standby-engine.ts";
import { pathOf, readBytes, readText, withFile, withFolder } from "../folder-files.ts";

export const autoConf = "postgresql.auto.conf";
/** A `standbyId` begins with this, which tells our setting from a user's. */
export const namePrefix = "aether_";

const ownSetting = new RegExp(String.raw`^synchronous_standby_names = '${namePrefix}\w*'\n`, "gm");
const phases: Readonly<Record<string, ServerRun["phase"]>> = { ready: "ready", stopping: "stopping" };
/** DBState in PostgreSQL's pg_control.h. */
const controlStates: Readonly<Record<number, Control["state"]>> = { 1: "shut-down", 6: "in-production" };

interface Control {
  readonly systemId: string;
  readonly state: "shut-down" | "in-production" | "other";
  /** Where the last checkpoint's record begins. */
  readonly checkpoint: bigint;
  readonly timeline: number;
}

export async function readRun(folder: string): Promise<ServerRun | undefined> {
  const text = await readText(folder, "postmaster.pid");
  if (text === undefined) return undefined;
  const [pid, , startedAt, port, socketFolder = "", , , status = ""] = text.split("\n");
  return {
    pid: Number(pid),
    id: `${pid} ${startedAt}`,
    phase: phases[status.trim()] ?? "starting",
    socket: socketFolder.startsWith("/") ? `${socketFolder}/.s.PGSQL.${Number(port)}` : "",
  };
}

/** These fields have had the same places in all versions from 13 on. */
export async function readControl(folder: string): Promise<Control | undefined> {
  const bytes = await readBytes(folder, "global/pg_control", 0, 52);
  if (bytes?.length !== 52) return undefined;
  return {
    systemId: String(bytes.readBigUInt64LE(0)),
    state: controlStates[bytes.readUInt32LE(16)] ?? "other",
    checkpoint: bytes.readBigUInt64LE(32),
    timeline: bytes.readUInt32LE(48),
  };
}

/** It writes the line that ALTER SYSTEM would write. The last line of a name counts, so a user's own is kept, and counts again afterwards. */
export async function setAwaited(folder: string, standbyId: string | null): Promise<boolean> {
  const present = (await readText(folder, autoConf)) ?? "";
  const line = standbyId === null ? "" : `synchronous_standby_names = '${standbyId}'\n`;
  const found = present.match(ownSetting) ?? [];
  if (found.join("") === line) return false;
  try {
    await writeOwnedFile(folder, autoConf, withoutWaiting(present).replace(/[^\n]$/, "$&\n") + line);
  } catch (error) {
    if (standbyId !== null || !isOutOfRoom(error)) throw error;
    await commentWaitingOut(folder, present);
  }
  return true;
}

/** It takes no new block. The standby's volume fills when the primary's does, and the commit that frees room must not wait for it. */
async function commentWaitingOut(folder: string, settings: string): Promise<void> {
  await withFile(folder, autoConf, async (found) => {
    const file = await open(pathOf(found), "r+");
    try {
      for (const { index } of settings.matchAll(ownSetting)) await file.write("#", index);
    } finally {
      await file.close();
    }
  });
}

export const withoutWaiting = (settings: string): string => settings.replace(ownSetting, "");

/** Replaces a file durably, for the folder's owner. `text` has one character for each byte. */
export function writeOwnedFile(folder: string, name: string, text: string): Promise<void> {
  return withFolder(folder, [], async (parent) => {
    // Base backups leave out what has this prefix.
    const draft = parent.at(`pgsql_tmp.${randomUUID()}`);
    const file = await open(draft, "wx", 0o600);
    try {
      const owner = await parent.handle.stat();
      await setAccess(file, owner, owner.mode & 0o640);
      await file.writeFile(text, "latin1");
      await file.sync();
      await rename(draft, parent.at(name));
    } finally {
      await file.close();
      await rm(draft, { force: true });
    }
    await parent.handle.sync();
  });
}
