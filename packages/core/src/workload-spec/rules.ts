/** The rules of a spec that span fields. The leader checks them, whatever client sent the spec. */
import { specBytesMax, type WorkloadSpec } from "./spec.ts";

export interface SpecFault {
  /** The field of the stored spec. */
  readonly path: readonly (string | number)[];
  readonly message: string;
  readonly hint: string;
}

export const jsonBytes = (value: unknown): number => new TextEncoder().encode(JSON.stringify(value)).length;

export function specFaults(spec: WorkloadSpec): readonly SpecFault[] {
  const message = `the spec has more than ${specBytesMax / 1024} KiB`;
  return jsonBytes(spec) > specBytesMax ? [{ path: [], message, hint: "move large files into an artifact" }] : [];
}
