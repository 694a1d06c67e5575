import type { Domain } from "../kernel/domain.ts";
import { declaredNouns } from "./fleet-file/nouns.ts";
import { imageToken } from "./image-token/image-token.ts";
import { inventory, machine } from "./machine/machine.ts";
import { power } from "./power/nouns.ts";

export const metalDomain: Domain = {
  nouns: [...declaredNouns, imageToken, machine, inventory, power],
};
