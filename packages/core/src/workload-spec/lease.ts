import type { Template } from "./spec.ts";

/** It must end when its node's lease does. An instance that stays is never started elsewhere, so it may run on. */
export const needsLease = ({ singleton, stay }: Pick<Template, "singleton" | "stay">): boolean => singleton && stay !== true;
