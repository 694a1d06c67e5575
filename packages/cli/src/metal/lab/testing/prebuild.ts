import { cacheFolder } from "../../../base/tools/cache.ts";
import { openDebian } from "../../image/debian.ts";
import { Kernel } from "../../image/kernel.ts";
import { debianRoot } from "../../image/system.ts";
import { Tools } from "../../image/tools.ts";

/** Fills the cache with all that is downloaded. */
export async function prebuildLab(): Promise<void> {
  const debian = await openDebian({ cache: cacheFolder(process.env) });
  await Kernel.unpack(debian, await Tools.unpack(debian), "lab");
  await debianRoot(debian, [], () => undefined);
}
