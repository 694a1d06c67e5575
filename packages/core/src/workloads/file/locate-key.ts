/** Finds the key of the file that a rule's fault is about. The rules see only the stored spec, so their paths name stored fields. */
import type { Path } from "../../config/toml/positions.ts";
import { anyEntry, placedKeys } from "../spec/keys/places.ts";
import { machineKeyIn } from "./dependent-defaults.ts";
import type { WorkloadFile } from "./schema.ts";

/** The faults of these keys are not reported at their own line, but as the end of `locateKey` says. */
const unlocatedKeys: ReadonlySet<string> = new Set(["on_drain", "when_cut_off", "[network]"]);

const filePathByStoredPath = new Map(
  placedKeys.filter(({ name }) => !unlocatedKeys.has(name)).map(({ storedPath, filePath }) => [storedPath.join("."), filePath]),
);

export function locateKey(storedPath: Path, file: WorkloadFile): Path {
  const index = storedPath.find((step) => typeof step === "number");
  const pattern = storedPath.map((step) => (typeof step === "number" ? anyEntry : step));
  // The longest beginning of the path that a key is stored at decides. The rest, such as the name of a variable, is kept.
  for (let length = pattern.length; length > 0; length--) {
    const filePath = filePathByStoredPath.get(pattern.slice(0, length).join("."));
    if (filePath === undefined) continue;
    return [...filePath.map((step) => (step === anyEntry ? (index ?? step) : step)), ...storedPath.slice(length)];
  }
  const path = storedPath[0] === "template" ? storedPath.slice(1) : storedPath;
  return path[0] === "vm" ? [machineKeyIn(file) ?? "kind"] : path;
}
