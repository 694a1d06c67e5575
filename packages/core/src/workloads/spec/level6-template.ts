/** What an agent must know of feature level 6 to run a template (see `level6.ts`). */
import { isSet, keysOfLevel } from "./keys/places.ts";
import { inOrder, level6Order } from "./keys/released-order.ts";
import type { Template } from "./spec.ts";

type IsUsed = (spec: { readonly template: Template }) => boolean;

const declaredKeys = keysOfLevel(6)
  .filter(({ isInTemplate }) => isInTemplate)
  .map((key): [string, IsUsed] => [key.name, (spec) => isSet(key, spec)]);

/** Level 6 also gave new values and combinations to older keys, which the key table cannot say. */
const newUses: Readonly<Record<string, IsUsed>> = {
  "${ports:…}, ${volumes:…}, ${instance:…} or ${services:…}": ({ template }) => template.references !== undefined,
  "a machine without an image": ({ template: { vm, image } }) =>
    vm !== undefined && (image ?? vm.initrd ?? vm.cdrom) === undefined,
  "replicate_every on qcow2 or lvm": ({ template }) =>
    template.volumes.some(({ driver, replication }) => replication !== undefined && (driver === "qcow2" || driver === "lvm")),
  'driver = "drbd"': ({ template }) => template.volumes.some(({ driver }) => driver === "drbd"),
  "a volume without a path": ({ template }) => template.volumes.some(({ path }) => path === ""),
  "a variable with . or - in its name": ({ template }) => Object.keys(template.environment).some((name) => /[.-]/.test(name)),
};

const features = Object.entries(inOrder(level6Order, { ...Object.fromEntries(declaredKeys), ...newUses }));

export function level6AgentKeys(template: Template): readonly string[] {
  const spec = { template };
  return features.filter(([, isUsed]) => isUsed(spec)).map(([name]) => name);
}

export const needsLevel6Agent = (template: Template): boolean => level6AgentKeys(template).length > 0;
