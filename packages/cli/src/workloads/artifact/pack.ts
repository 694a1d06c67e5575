import { packFolder } from "@aether/node/internal/workloads/artifacts/pack-folder";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";

/** `use` gets the path of a temporary tar file. Throws a Failure. */
export const withPackedFolder = <T>(folder: string, use: (file: string) => Promise<T>): Promise<T> =>
  packFolder(folder, use, { explain: faultText }).catch(throwAsFailure);
