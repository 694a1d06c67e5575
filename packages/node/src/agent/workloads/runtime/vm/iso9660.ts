/** An ISO 9660 file system (ECMA-119) with a few files in its root. Linux shows their names in lower case. */
const sectorBytes = 2048;
const sector = { volume: 16, terminator: 17, littleEndianPaths: 18, bigEndianPaths: 19, root: 20, files: 21 };
/** Some readers look this far before they recognise the format. */
const sectorsMin = 32;

export function iso9660(label: string, files: Readonly<Record<string, string>>): Buffer {
  let next = sector.files;
  const entries = Object.entries(files)
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([name, text]) => {
      const start = next;
      const bytes = Buffer.from(text);
      next += Math.ceil(bytes.length / sectorBytes);
      return { start, bytes, record: record(`${name.toUpperCase()}.;1`, start, bytes.length) };
    });
  const sectors = Math.max(next, sectorsMin);
  const image = Buffer.alloc(sectors * sectorBytes);
  const put = (at: number, bytes: ArrayLike<number>): void => image.set(bytes, at * sectorBytes);
  put(sector.volume, volumeDescriptor(label, sectors));
  put(sector.terminator, Buffer.from("\xffCD001\x01", "latin1"));
  put(sector.littleEndianPaths, [1, 0, sector.root, 0, 0, 0, 1, 0]);
  put(sector.bigEndianPaths, [1, 0, 0, 0, 0, sector.root, 0, 1]);
  put(sector.root, Buffer.concat([rootRecord("\0"), rootRecord("\x01"), ...entries.map((entry) => entry.record)]));
  for (const { start, bytes } of entries) put(start, bytes);
  return image;
}

/** Section 8.4. */
function volumeDescriptor(label: string, sectors: number): Buffer {
  const bytes = Buffer.alloc(sectorBytes).fill(" ", 8, 72).fill(" ", 190, 813);
  bytes.write("\x01CD001\x01");
  bytes.write(label, 40);
  bytes.set(bothOrders(sectors, 4), 80);
  // Volume 1 of 1, the size of a block, the size of the path table.
  bytes.set([...bothOrders(1, 2), ...bothOrders(1, 2), ...bothOrders(sectorBytes, 2), ...bothOrders(10, 4)], 120);
  bytes.writeUInt32LE(sector.littleEndianPaths, 140);
  bytes.writeUInt32BE(sector.bigEndianPaths, 148);
  bytes.set(rootRecord("\0"), 156);
  // Four unspecified dates, and the version of the file structure.
  bytes.write(`${"0000000000000000\0".repeat(4)}\x01`, 813);
  return bytes;
}

const rootRecord = (name: string): Buffer => record(name, sector.root, sectorBytes);

/** Section 9.1. Everything is dated 1970-01-01. */
function record(name: string, start: number, size: number): Buffer {
  const bytes = Buffer.alloc(33 + (name.length | 1));
  bytes.set([bytes.length, 0, ...bothOrders(start, 4), ...bothOrders(size, 4), 70, 1, 1]);
  bytes.set([start === sector.root ? 2 : 0, 0, 0, ...bothOrders(1, 2), name.length], 25);
  bytes.write(name, 33);
  return bytes;
}

function bothOrders(value: number, width: number): Buffer {
  const bytes = Buffer.alloc(2 * width);
  bytes.writeUIntLE(value, 0, width);
  bytes.writeUIntBE(value, width, width);
  return bytes;
}
