/**
 * restic before 0.16 stores U+FFFD for each byte of a link's target that is not UTF-8, but it keeps such bytes in names. This program gives
 * each part of a target the only name in the folder that fits it. It follows no link, and runs in a child process, because a file server may
 * hold it up. Names are bytes, held as Latin-1.
 */
const fs = process.getBuiltinModule("node:fs");

const bytesOf = (name: string): Buffer => Buffer.from(name, "latin1");
/** Decoders differ in how many U+FFFD they write for a run of bytes. */
const lossyFormOf = (name: string): string =>
  bytesOf(name)
    .toString()
    .replaceAll(/\uFFFD+/g, "\uFFFD");

const links: string[] = [];
const namesByLossyForm = new Map<string, Set<string>>();

function survey(folder: string): void {
  for (const entry of fs.readdirSync(bytesOf(folder), { withFileTypes: true, encoding: "buffer" })) {
    const name = entry.name.toString("latin1");
    const lossy = lossyFormOf(name);
    if (lossy.includes("\uFFFD")) namesByLossyForm.set(lossy, (namesByLossyForm.get(lossy) ?? new Set<string>()).add(name));
    if (entry.isSymbolicLink()) links.push(`${folder}/${name}`);
    if (entry.isDirectory()) survey(`${folder}/${name}`);
  }
}

function mendName(name: string): string {
  const [only = name, other] = namesByLossyForm.get(lossyFormOf(name)) ?? [];
  return other === undefined && bytesOf(name).includes("\uFFFD") ? only : name;
}

function mendLink(path: string): void {
  const link = bytesOf(path);
  const target = fs.readlinkSync(link, "latin1");
  const mended = target.split("/").map(mendName).join("/");
  if (mended === target) return;
  const folder = bytesOf(path.slice(0, path.lastIndexOf("/")));
  const ofFolder = fs.statSync(folder);
  const { uid, gid, atime, mtime } = fs.lstatSync(link);
  // An agent without root cannot write to a read-only folder.
  fs.chmodSync(folder, ofFolder.mode | 0o200);
  fs.unlinkSync(link);
  fs.symlinkSync(bytesOf(mended), link);
  fs.lchownSync(link, uid, gid);
  fs.lutimesSync(link, atime, mtime);
  fs.chmodSync(folder, ofFolder.mode);
  fs.utimesSync(folder, ofFolder.atime, ofFolder.mtime);
}

survey(".");
for (const link of links) mendLink(link);
