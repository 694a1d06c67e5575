import { realUuid } from "@aether/core/internal/metal/hardware/identity";
import { factAt } from "./sysfs.ts";

/** The UUID in the firmware's SMBIOS tables. Only root can read it, and some firmware has none or a placeholder. */
export const readSystemUuid = (): string | undefined => realUuid(factAt("/sys/class/dmi/id/product_uuid")) ?? undefined;
