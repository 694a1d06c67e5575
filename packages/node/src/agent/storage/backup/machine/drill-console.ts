/** The end of a failed drill's console goes into the cluster's log, so the rules of docs/internals/workloads.md hold for it. */
import { isRecord } from "@aether/core/internal/kernel/json";
import { redactedLines } from "../../../workloads/resources/check-output.ts";

const linesMax = 3;
const lineCharsMax = 120;

/**
 * What follows the drill's fault. `definitions` are the machine's present spec and that in the backup. The guest may have stored a secret on
 * its disks, and the node cannot mask it, because it gets neither the present value nor the one of that time.
 */
export function describeConsoleEnd(text: string, definitions: readonly unknown[]): string {
  if (text.trim() === "") return "";
  if (definitions.some(mayGiveSecrets)) return "; its console is not shown, because the machine has secrets";
  const lines = redactedLines(text.split("\n"), [], lineCharsMax).slice(-linesMax);
  return lines.length === 0 ? "" : `; its console ends with: ${lines.join(" ")}`;
}

/** The guest never sees the key of its TPM. */
function mayGiveSecrets(definition: unknown): boolean {
  if (!isRecord(definition) || !isRecord(definition["template"])) return true;
  const { vm, ...rest } = definition["template"];
  const given = [rest, isRecord(vm) && { ...vm, tpmKey: undefined }];
  return JSON.stringify(given).includes("${secrets:");
}
