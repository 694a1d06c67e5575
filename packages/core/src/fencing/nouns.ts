import type { Domain } from "../kernel/domain.ts";
import { chassis } from "./chassis/chassis.ts";
import { fence } from "./fence/fence.ts";
import { fencing } from "./levels/fencing.ts";

export const fencingDomain: Domain = {
  nouns: [chassis, fencing, fence],
};
