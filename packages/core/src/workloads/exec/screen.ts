import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { templateOf } from "../placement/decide.ts";
import type { PlacementRow } from "../placement/state.ts";
import { nameOfWorkload } from "../names/resolve.ts";

export function screenRefusal(world: World, placement: PlacementRow): Rejection | null {
  const vm = templateOf(world, placement)?.vm;
  if (vm?.display === true) return null;
  if (vm?.engine === "qemu" && vm.machine === "q35")
    return reject("conflict", "the machine has no screen", "write display = true in its file, and run that again");
  return reject(
    "conflict",
    "only a virtual machine of QEMU's type q35 has a screen",
    `aether exec ${nameOfWorkload(world, placement.workload)}`,
  );
}
