/** The firmware's boot entries, through efivarfs: UEFI specification 2.10, sections 3.1 and 10.3.5. */
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { ifMissing } from "@aether/system/internal/durable-file";
import { guidBytes, guidText, type Partition } from "../hardware/gpt.ts";

export interface BootEntry {
  /** An entry with the same description is replaced. */
  readonly description: string;
  readonly partition: Partition;
  readonly sectorBytes: number;
  /** From the partition's root, with slashes. */
  readonly file: string;
}

export interface StoredEntry {
  readonly number: number;
  readonly description: string;
  /** The GUID of the partition that it names, if it names one. */
  readonly partition: string | null;
}

/** EFI_GLOBAL_VARIABLE: the GUID that ends the file name of every variable that the specification defines. */
const vendor = "8be4df61-93ca-11d2-aa0d-00e098032b8c";
/** Non-volatile, and readable at boot and at run time. In efivarfs these four bytes stand before every variable's value. */
const attributes = Buffer.from([7, 0, 0, 0]);

export class BootVariables {
  readonly #folder: string;

  constructor(root: string) {
    this.#folder = join(root, "sys/firmware/efi/efivars");
  }

  /** Writes the entry over the one with the same description, or else under the lowest free number. Returns its number. */
  async save(entry: BootEntry): Promise<number> {
    const pattern = new RegExp(`^Boot([0-9A-F]{4})-${vendor}$`);
    const taken = (await readdir(this.#folder))
      .flatMap((file) => pattern.exec(file)?.[1] ?? [])
      .map((hex) => Number.parseInt(hex, 16));
    let number = 0;
    while (taken.includes(number)) number++;
    number = (await this.#entries(taken)).find(({ description }) => description === entry.description)?.number ?? number;
    await this.#write(entryName(number), loadOption(entry));
    return number;
  }

  inOrder = async (): Promise<readonly StoredEntry[]> => this.#entries(await this.#numbers("BootOrder"));

  /** The entry by which the running system was started. */
  current = async (): Promise<StoredEntry | undefined> => (await this.#entries(await this.#numbers("BootCurrent")))[0];

  /** For one boot. */
  bootNext = (number: number): Promise<void> => this.#write("BootNext", words([number]));

  /** The other entries keep their order. */
  async putFirst(numbers: readonly number[]): Promise<void> {
    await this.#write("BootOrder", words([...new Set([...numbers, ...(await this.#numbers("BootOrder"))])]));
  }

  /** Puts the entry behind all others in the boot order. The entry `before` is added just in front of it if the order lacks that one. */
  async putLast(number: number, before: number): Promise<void> {
    const others = (await this.#numbers("BootOrder")).filter((other) => other !== number);
    await this.#write("BootOrder", words([...new Set([...others, before, number])]));
  }

  #entries = (numbers: readonly number[]): Promise<StoredEntry[]> =>
    Promise.all(numbers.map(async (number) => storedEntry(number, await this.#read(entryName(number)))));

  async #numbers(name: string): Promise<number[]> {
    const stored = await this.#read(name);
    return Array.from({ length: stored.length >> 1 }, (_, at) => stored.readUInt16LE(2 * at));
  }

  /** The variable's value, which is empty if there is no such variable. */
  async #read(name: string): Promise<Buffer> {
    const stored = await readFile(join(this.#folder, `${name}-${vendor}`)).catch(ifMissing(attributes));
    return stored.subarray(attributes.length);
  }

  /** Writes only a changed value, because the firmware's flash memory wears out. */
  async #write(name: string, value: Buffer): Promise<void> {
    if (!(await this.#read(name)).equals(value))
      await writeFile(join(this.#folder, `${name}-${vendor}`), Buffer.concat([attributes, value]));
  }
}

const entryName = (number: number): string => `Boot${number.toString(16).toUpperCase().padStart(4, "0")}`;
const ucs2 = (text: string): Buffer => Buffer.from(`${text}\0`, "utf16le");
const words = (values: readonly number[]): Buffer => Buffer.from(values.flatMap((value) => [value & 0xff, value >> 8]));
const pathNode = (type: number, subtype: number, body: Buffer): Buffer =>
  Buffer.concat([Buffer.from([type, subtype]), words([4 + body.length]), body]);

/** Encodes an EFI_LOAD_OPTION: attributes, path length, description, and a device path of three nodes (hard drive, file, end). */
function loadOption({ description, partition, sectorBytes, file }: BootEntry): Buffer {
  const drive = Buffer.alloc(38);
  drive.writeUInt32LE(partition.number, 0);
  drive.writeBigUInt64LE(BigInt(partition.start / sectorBytes), 4);
  drive.writeBigUInt64LE(BigInt(partition.bytes / sectorBytes), 12);
  // The table is a GPT, and the signature a GUID.
  drive.set([...guidBytes(partition.uuid), 2, 2], 20);
  const path = Buffer.concat([
    pathNode(4, 1, drive),
    pathNode(4, 4, ucs2(`/${file}`.replaceAll("/", "\\"))),
    pathNode(0x7f, 0xff, Buffer.alloc(0)),
  ]);
  const active = Buffer.from([1, 0, 0, 0]);
  return Buffer.concat([active, words([path.length]), ucs2(description), path]);
}

/** Decodes an EFI_LOAD_OPTION. The partition's GUID is in the hard drive node (type 4, subtype 1) of its device path. */
function storedEntry(number: number, option: Buffer): StoredEntry {
  const description = option.toString("utf16le", 6).split("\0")[0] ?? "";
  // The path follows 6 bytes and the description. Each node has its length at offset 2. A hard drive node has 42 bytes, with the signature
  // at 24 and its type (2 for a GUID) at 41.
  for (let at = 6 + ucs2(description).length; at + 42 <= option.length; at += Math.max(4, option.readUInt16LE(at + 2)))
    if (option.readUInt16BE(at) === 0x04_01 && option[at + 41] === 2)
      return { number, description, partition: guidText(option.subarray(at + 24, at + 40)) };
  return { number, description, partition: null };
}
