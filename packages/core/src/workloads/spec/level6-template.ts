/** The keys of level 6 that an agent must know (see `level6.ts`). Agents load this file, so it imports nothing of Effect. */
import { containerFields } from "./container-rules.ts";
import type { Template } from "./spec.ts";

const templateKeys: Readonly<Record<string, (template: Template) => boolean>> = {
  "a folder or archive to unpack": ({ unpack }) => unpack !== undefined,
  "[init]": ({ init }) => init !== undefined,
  "${ports:…}, ${volumes:…}, ${instance:…} or ${services:…}": ({ references }) => references !== undefined,
  "[readiness]": ({ readiness }) => readiness !== undefined,
  "a check with headers": ({ health }) => health?.headers !== undefined,
  when_cut_off: ({ whenCutOff }) => whenCutOff !== undefined,
  "[network]": ({ vm }) => vm?.network !== undefined,
  timeout: ({ timeoutMs }) => timeoutMs !== undefined,
  "ports.service": ({ ports }) => ports.some(({ service }) => service !== undefined),
  firmware: ({ vm }) => vm?.firmware !== undefined,
  secure_boot: ({ vm }) => vm?.secureBoot !== undefined,
  tpm: ({ vm }) => vm?.tpm !== undefined,
  cdrom: ({ vm }) => vm?.cdrom !== undefined,
  disk_bus: ({ vm }) => vm?.diskBus !== undefined,
  nic_model: ({ vm }) => vm?.nicModel !== undefined,
  display: ({ vm }) => vm?.display !== undefined,
  "a machine without an image": ({ vm, image }) => vm !== undefined && (image ?? vm.initrd ?? vm.cdrom) === undefined,
  "volumes.volume": ({ volumes }) => volumes.some(({ volume }) => volume !== undefined),
  "replicate_every on qcow2 or lvm": ({ volumes }) =>
    volumes.some(({ driver, replication }) => replication !== undefined && (driver === "qcow2" || driver === "lvm")),
  'driver = "drbd"': ({ volumes }) => volumes.some(({ driver }) => driver === "drbd"),
  "a volume without a path": ({ volumes }) => volumes.some(({ path }) => path === ""),
  host_aliases: ({ hostAliases }) => hostAliases !== undefined,
  wait_for: ({ waitFor }) => waitFor !== undefined,
  "a variable with . or - in its name": ({ environment }) => Object.keys(environment).some((name) => /[.-]/.test(name)),
  ...Object.fromEntries(
    Object.entries(containerFields).map(([field, key]) => [key, ({ container = {} }: Template) => field in container]),
  ),
};

export const level6AgentKeys = (template: Template): readonly string[] =>
  Object.keys(templateKeys).filter((key) => templateKeys[key]?.(template));
export const needsLevel6Agent = (template: Template): boolean => level6AgentKeys(template).length > 0;
