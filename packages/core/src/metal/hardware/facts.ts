/** Plain functions on inventories. Without Schemas, so that the installer and agents load them quickly. */
import type { Disk, MachineInventory } from "./inventory.ts";
import { inventoryLimits } from "./inventory-limits.ts";

/** Makes any text fit for an inventory: one trimmed line without control characters. */
export const factText = (raw: string, charsMax: number = inventoryLimits.factChars): string =>
  Array.from(raw.replaceAll(/[\p{C}\s]+/gu, " ").trim())
    .slice(0, charsMax)
    .join("")
    .trim();

/** Rounded up, because the kernel keeps some for itself. */
export const memoryGiB = ({ memoryBytes }: MachineInventory): number => Math.ceil(memoryBytes / 2 ** 30);

export const holdsData = ({ content }: Disk): boolean => content.state !== "empty";

/** The GUID of a disk's GPT is told as its first signature, since members of every release take that and refuse a new field. */
export const tableSignature = (uuid: string) => ({ partition: 0, type: "gpt", label: uuid });
export const isTableSignature = ({ type }: { readonly type: string }): boolean => type === "gpt";

/** Not a stick, a memory card or the installer's own medium. */
export const isFixedDisk = ({ bootMedium, removable }: Disk): boolean => !bootMedium && !removable;
