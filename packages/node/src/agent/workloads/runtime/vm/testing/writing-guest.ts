/** A guest of one sector. It writes the last 2 MiB of its 16 MiB disk, and prints "." for each 32 KiB, or "E" if the BIOS reports an error. */
export const writes = 64;

const program = [
  "31c08ed8", // xor ax, ax; mov ds, ax
  "be247cb80043b280cd13", // again: write the sectors that the packet names
  "b02e7302b045baf803ee", // print "." or "E" on the first serial port
  "83062c7c4079e5", // add 64 to the packet's sector, and go on while that is below 32,768
  "b00aeefaf4", // print a line end; cli; hlt
  "10004000007c00000070000000000000", // the packet: 64 sectors of memory, to the sector 28,672
];

export const writingDisk = (): Buffer =>
  Buffer.concat([Buffer.from(program.join(""), "hex")], 2 ** 20).fill("55aa", 510, 512, "hex");
