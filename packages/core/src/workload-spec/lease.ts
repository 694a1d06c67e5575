import { isReader, isShared } from "./storage.ts";
import type { Template } from "./spec.ts";

/** It must end when its node's lease does. An instance that stays is never started elsewhere, so it may run on. */
export const needsLease = ({ singleton, stay }: Pick<Template, "singleton" | "stay">): boolean => singleton && stay !== true;

/** The volume's instance can go on at another node, so it must be a singleton. */
export const isPortable = (volume: Template["volumes"][number]): boolean =>
  !isReader(volume) && (isShared(volume.driver) || volume.replication !== undefined);
