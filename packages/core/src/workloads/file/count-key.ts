/** The number of instances has two spellings. A workload file usually writes `replicas`, a blueprint `instances`, and both read both. */
import type { Path } from "../../config/toml/positions.ts";
import type { WorkloadReader } from "./reader.ts";

type CountKey = "replicas" | "instances";

/** Undefined for any other key. */
export function findOtherSpelling(key: unknown): CountKey | undefined {
  if (key === "replicas") return "instances";
  return key === "instances" ? "replicas" : undefined;
}

export function refuseBothSpellings(reader: WorkloadReader, table: object, path: Path): void {
  if ("replicas" in table && "instances" in table)
    reader.fault([...path, "instances"], "replicas is given as well, and means the same", "write only one of the two");
}
