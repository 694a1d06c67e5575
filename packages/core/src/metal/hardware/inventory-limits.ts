/** How much an inventory may hold. The installer loads this file, so it has no Schema. */

export const inventoryLimits = {
  factChars: 128,
  pathChars: 256,
  disks: 128,
  nics: 64,
  cpuFlags: 512,
  signatures: 16,
  addresses: 16,
} as const;
