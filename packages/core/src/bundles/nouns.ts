import type { Domain } from "../kernel/domain.ts";
import { roleBundle } from "./catalogue/catalogue.ts";
import { nodeRole } from "./node-role/node-role.ts";

export const bundlesDomain: Domain = { nouns: [roleBundle, nodeRole] };
