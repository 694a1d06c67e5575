/** The CPU that a guest sees: its node's, or a named model, which is the same on every node that can run it. */
import type { Task } from "../runtime.ts";

const v2 = ["popcnt", "pni", "sse4.1", "sse4.2", "ssse3"];
const v3 = [...v2, "aes", "avx", "avx2", "bmi1", "bmi2", "f16c", "fma", "abm", "movbe", "xsave"];
/** The levels of the x86-64 psABI, as the flags that Proxmox VE adds to `qemu64`. QEMU has no such models. */
const levels: ReadonlyMap<string, readonly string[]> = new Map([
  ["x86-64-v2", v2],
  ["x86-64-v2-AES", [...v2, "aes"]],
  ["x86-64-v3", v3],
  ["x86-64-v4", [...v3, "avx512f", "avx512bw", "avx512cd", "avx512dq", "avx512vl"]],
]);

/** Intel's desktop CPUs have the narrowest physical addresses. These reach 512 GiB, of which the guest's devices need a part. */
const portable = { addressBits: 39, memoryBytesMax: 256 * 2 ** 30 };

/** QEMU's model, and the flags on top of it. */
export function resolveModel(name: string): { readonly model: string; readonly flags: readonly string[] } {
  const flags = levels.get(name);
  return flags === undefined ? { model: name, flags: [] } : { model: "qemu64", flags };
}

/** The value of QEMU's `-cpu`. */
export function cpuOption({ template: { vm, resources } }: Task, hasKvm: boolean): string {
  if (vm?.cpuModel === undefined) return hasKvm ? "host" : "max";
  const { model, flags } = resolveModel(vm.cpuModel);
  const words = [model, ...flags.map((flag) => `${flag}=on`)];
  if (!hasKvm) return words.join(",");
  const limit = resources.memoryBytes > portable.memoryBytesMax ? [] : [`host-phys-bits-limit=${portable.addressBits}`];
  // Without `enforce` QEMU would only warn of a flag that the node lacks.
  return [...words, "enforce=on", "host-phys-bits=on", ...limit].join(",");
}
