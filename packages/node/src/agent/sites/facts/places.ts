/** Where a node's facts come from. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { namesIn } from "@aether/system/internal/read-or-empty";

export interface FactPlaces {
  /** Holds proc and sys. */
  readonly root: string;
  /** The agent's data folder. */
  readonly folder: string;
}

export const adaptersFolder = ({ folder }: FactPlaces): string => join(folder, "adapters");

export const adapterFiles = (places: FactPlaces): readonly string[] => namesIn(adaptersFolder(places), /^[^.].*\.json$/i);

export const hasFacts = (places: FactPlaces): boolean =>
  existsSync(join(places.root, "proc/drbd")) ||
  namesIn(join(places.root, "proc/net/bonding"), /./).length > 0 ||
  adapterFiles(places).length > 0;
