/** Tells by its content what the file is that a person wants to import, and reads the machines in it. */
import { readdir, realpath } from "node:fs/promises";
import { basename, dirname, parse } from "node:path";
import { plainLines } from "@aether/core/internal/kernel/text/decode-text";
import { decodeOrFail, unreadable } from "../../base/terminal/text-file.ts";
import { inArchive, inFolder, listArchive, readPart, wholeFile, type FindPart, type Part } from "./appliance.ts";
import { readLibvirt } from "./libvirt.ts";
import { cannotImport, type ForeignMachine } from "./machine.ts";
import { readOvf } from "./ovf.ts";
import { readProxmox } from "./proxmox.ts";
import { parseDescriptor } from "./xml.ts";

export interface Export {
  readonly machines: readonly ForeignMachine[];
  readonly find: FindPart;
  /** The text of its .mf file, or null. */
  readonly manifest: string | null;
}

const descriptionBytesMax = 8 * 2 ** 20;

async function readText(part: Part): Promise<string> {
  if (part.size > descriptionBytesMax) throw cannotImport(`${part.name} has over 8 MiB, which no description of a machine needs`);
  const bytes = await readPart(part, part.size);
  const isLatin1 = /^<\?xml[^>]*encoding=.(?:iso-8859-1|windows-1252)\b/i.test(bytes.toString("latin1", 0, 200));
  return plainLines(
    isLatin1 ? new TextDecoder("windows-1252").decode(bytes) : decodeOrFail(bytes, part.name, { what: "the file" }),
  );
}

async function readOvfExport(descriptor: Part, find: FindPart): Promise<Export> {
  const stem = descriptor.name.replace(/\.[^./]*$/, "");
  const manifest = (await find(`./${stem}.mf`)) ?? (await find(`./${stem}.MF`));
  return {
    machines: readOvf(await readText(descriptor), descriptor.name),
    find,
    manifest: manifest && (await readText(manifest)),
  };
}

export async function readExport(given: string): Promise<Export> {
  const [file, head] = await realpath(given)
    .then((path) => wholeFile(path, basename(given)))
    .then(async (part) => [part, (await readPart(part, 512)).toString("latin1")] as const)
    .catch((error: unknown) => Promise.reject(unreadable(given, error)));
  const find = inFolder(dirname(file.path));
  const extension = parse(given).ext.toLowerCase();
  if (head.startsWith("\u001F\u008B"))
    throw cannotImport(`${given} is compressed with gzip`, "unpack it first: gunzip -c FILE > NEW");
  if (head.startsWith("ustar", 257) || extension === ".ova") {
    const members = await listArchive(file.path);
    // Archives made on macOS hold a file "._NAME" beside each file.
    const descriptor = [...members.values()].find(({ name }) => /\.ovf$/i.test(name) && !basename(name).startsWith("._"));
    if (descriptor === undefined) throw cannotImport(`${given} holds no .ovf file`);
    const inner = inArchive(members);
    const folder = dirname(descriptor.name);
    const beside: FindPart = async (name) => (await inner(name)) ?? inner(`${folder}/${name}`);
    return readOvfExport(descriptor, beside);
  }
  if (extension === ".ovf") return readOvfExport(file, find);
  // libvirt writes no XML declaration, and begins the files in /etc/libvirt with a comment.
  if (extension === ".xml" || /^\W*<(?:\?xml|!--|domain\b)/.test(head.replaceAll("\0", ""))) {
    const root = parseDescriptor(await readText(file), given);
    return root.name === "domain" ? { machines: [readLibvirt(root, given)], find, manifest: null } : readOvfExport(file, find);
  }
  if (extension === ".conf") return { machines: [readProxmox(await readText(file), given)], find, manifest: null };
  if (extension === ".vmx" || extension === ".vbox")
    throw cannotImport(`${given} is no export`, "export the machine as OVA, or import its .vmdk");
  await refuseIfOutdated(file.path);
  const name = `./${basename(file.path)}`;
  return { machines: [{ name: "", disks: [{ file: { name }, bytes: 0 }], nics: [], left: [] }], find, manifest: null };
}

/** After a snapshot VMware writes to NAME-000001.vmdk, and NAME.vmdk stays as it was. It would boot, without the writes since. */
async function refuseIfOutdated(path: string): Promise<void> {
  const { dir, name, base } = parse(path);
  const stem = name.replace(/-flat$/, "");
  const isSnapshot = (other: string): boolean => other.startsWith(stem) && /^-0\d{5}\.vmdk$/i.test(other.slice(stem.length));
  const snapshot = (await readdir(dir).catch(() => [])).find(isSnapshot);
  if (snapshot !== undefined)
    throw cannotImport(
      `${base} lacks what the machine has written since its snapshot ${snapshot}`,
      "delete the machine's snapshots, which merges them. For the old state, move that file away",
    );
}
