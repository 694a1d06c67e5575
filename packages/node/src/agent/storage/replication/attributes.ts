/**
 * The extended attributes of a volume's files and folders, among which the kernel keeps ACLs and file capabilities. Node has no call for
 * them, so GNU tar reads and writes them, as records of its pax headers.
 */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { padding, readTar, tarEnd, tarHeader, tarTypes } from "../../../host/tar.ts";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { startProgram } from "../migration/programs.ts";
import { bytesOf, changedAtOf, type Attributes, type Entry, type Listing } from "./listing.ts";

const keyPrefix = "SCHILY.xattr.";
/** An SELinux label belongs to its host's policy, and a container's engine sets it again. */
const selection = ["--xattrs", "--xattrs-include=*", "--xattrs-exclude=security.selinux"];
/** tar prints a file's content after its header. A larger file ends its batch, so that tar is stopped before it has read the file. */
const smallBytesMax = 2 ** 19;

/**
 * By path. An entry is missing if it has changed since it was listed: tar opens it by its path, which may by then lead to another file,
 * even outside the volume.
 */
export async function readAttributes(
  folder: string,
  entries: readonly Entry[],
  signal: AbortSignal,
): Promise<Map<string, Attributes>> {
  const found = new Map<string, Attributes>();
  let batch: Entry[] = [];
  for (const [index, entry] of entries.entries()) {
    batch.push(entry);
    const isLarge = entry.type === "file" && entry.size > smallBytesMax;
    if (!isLarge && index < entries.length - 1) continue;
    for await (const [path, attributes] of readBatch(folder, batch, signal)) found.set(path, attributes);
    batch = [];
  }
  return found;
}

/** Gives the entries below `tree` their attributes. Call it after any change of content or owner, and before the modes are set. */
export function applyAttributes(tree: string, entries: readonly Entry[], scratch: string, signal: AbortSignal): Promise<void> {
  // tar gives attributes only to a file that it creates, so it makes empty ones, from which cp takes them.
  return withEmptyCopies(entries, scratch, signal, (copies) =>
    runTool("cp", ["-R", "--attributes-only", "--preserve=mode,xattr", "-T", "--", copies, tree], { signal, timeout: 0 }),
  );
}

/** Of the folder itself. */
export async function readOwnAttributes(folder: string): Promise<Attributes> {
  const words = ["--create", "--file=-", "--format=posix", ...selection, "--directory", `${folder}/`, "--no-recursion", "."];
  const tar = startProgram("tar", ["tar", ...words], AbortSignal.timeout(30_000));
  tar.stdin.end();
  const [entry] = await Array.fromAsync(readTar(tar.stdout));
  await tar.ended;
  return attributesIn(entry?.records ?? {});
}

/** Set the folder's mode afterwards. */
export async function setOwnAttributes(folder: string, attributes: Attributes): Promise<void> {
  const input = Buffer.concat([...emptyMemberOf({ path: "/", type: "folder", mode: 0o700, attributes }), tarEnd]);
  await runTool("tar", ["--extract", "--file=-", "--no-same-owner", "--touch", ...selection], { cwd: folder, input });
}

/** Throws if this disk cannot hold some kind of the listing's attributes. A copy that fails now is better than a promotion that does. */
export function expectAttributesToFit(listing: Listing, scratch: string, signal: AbortSignal): Promise<void> {
  const byNamespace = new Map<string, Entry>();
  for (const entry of listing.values())
    for (const name of Object.keys(entry.attributes ?? {})) byNamespace.set(name.split(".", 1).join(), entry);
  return withEmptyCopies([...new Set(byNamespace.values())], scratch, signal, () => Promise.resolve());
}

async function* readBatch(folder: string, batch: readonly Entry[], signal: AbortSignal): AsyncGenerator<[string, Attributes]> {
  const byPath = new Map(batch.map((entry) => [entry.path, entry]));
  const ending = new AbortController();
  const words = [
    "--create",
    "--file=-",
    "--format=posix",
    "--numeric-owner",
    "--hard-dereference",
    "--ignore-failed-read",
    ...selection,
  ];
  const names = ["--directory", `${folder}/`, "--no-recursion", "--null", "--files-from=-"];
  const tar = startProgram("tar", ["tar", ...words, ...names], AbortSignal.any([signal, ending.signal]));
  tar.stdin.end(batch.map(({ path }) => `.${path}\0`).join(""), "latin1");
  try {
    for await (const { name, size, records = {} } of readTar(tar.stdout)) {
      const entry = byPath.get(name.slice(".".length).replace(/(?<=.)\/$/, ""));
      const isSameInode = entry !== undefined && Math.abs(1_000 * Number(records["ctime"]) - changedAtOf(entry)) < 0.01;
      if (isSameInode) yield [entry.path, attributesIn(records)];
      // A file may also have grown since it was listed. The rest of the batch then counts as changed.
      if (size > 2 * smallBytesMax || entry === batch.at(-1)) return;
    }
  } catch (error) {
    // An archive that ends early has tar's own failure as its cause.
    await tar.ended;
    throw error;
  } finally {
    ending.abort();
  }
}

function attributesIn(records: Readonly<Record<string, string>>): Attributes {
  const own = Object.entries(records).filter(([key]) => key.startsWith(keyPrefix));
  return Object.fromEntries(own.map(([key, value]) => [key.slice(keyPrefix.length), bytesOf(value).toString("base64")]));
}

/** Makes an empty file or folder for each entry that has attributes, and lets `use` have their tree. Without any, it does nothing. */
async function withEmptyCopies(
  entries: readonly Entry[],
  scratch: string,
  signal: AbortSignal,
  use: (copies: string) => Promise<unknown>,
): Promise<void> {
  const members = entries.filter(({ attributes }) => attributes !== undefined).flatMap(emptyMemberOf);
  if (members.length === 0) return;
  const copies = join(scratch, "attributes");
  await removeTree(copies);
  await mkdir(copies, 0o700);
  try {
    // tar only warns of an attribute that it cannot set. A folder gets its default ACL last, or its files would inherit that.
    const script = 'exec tar --extract --file=- --same-permissions --no-same-owner --delay-directory-restore "$@" 2>&1';
    const input = Buffer.concat([...members, tarEnd]);
    const warnings = await runTool("sh", ["-c", script, "sh", ...selection], { cwd: copies, input, signal, timeout: 0 });
    if (warnings !== "")
      throw new Error(`this disk cannot hold the volume's ACLs or extended attributes: ${warnings.split("\n")[0]}`);
    await use(copies);
  } finally {
    await removeTree(copies);
  }
}

/** The mode is the entry's, because it is a part of an ACL. Its owner may always write, as an agent without root needs to. */
function emptyMemberOf({
  path,
  type,
  mode,
  attributes = {},
}: Pick<Entry, "path" | "type" | "mode" | "attributes">): readonly Buffer[] {
  const records = Object.entries(attributes).map(([name, value]) => paxRecord(keyPrefix + name, Buffer.from(value, "base64")));
  const body = Buffer.concat([paxRecord("path", bytesOf(`.${path}`)), ...records]);
  const isFolder = type === "folder";
  const member = {
    name: "entry",
    type: isFolder ? tarTypes.folder : tarTypes.file,
    mode: (mode & 0o777) | (isFolder ? 0o700 : 0o600),
  };
  return [tarHeader({ name: "pax", type: "x", size: body.length }), body, padding(body.length), tarHeader(member)];
}

/** "LENGTH KEY=VALUE\n", where the length counts its own digits. */
function paxRecord(key: string, value: Buffer): Buffer {
  const rest = Buffer.concat([bytesOf(` ${key}=`), value, bytesOf("\n")]);
  const digits = String(rest.length + String(rest.length).length).length;
  return Buffer.concat([bytesOf(String(rest.length + digits)), rest]);
}
