/**
 * What feature level 6 added to a spec. Older members and agents would drop such a key without a word, so a cluster below that level
 * refuses the spec, and only agents of that level bid for the template. Each entry is the key as people write it, and whether it is used.
 */
import { needsLevel6 } from "./schedule.ts";
import type { Template, WorkloadSpec } from "./spec.ts";

type Keys<T> = Readonly<Record<string, (value: T) => boolean>>;

const templateKeys: Keys<Template> = {
  "a folder or archive to unpack": ({ unpack }) => unpack !== undefined,
  "[init]": ({ init }) => init !== undefined,
  "${ports:…}, ${volumes:…}, ${instance:…} or ${services:…}": ({ references }) => references !== undefined,
  "[readiness]": ({ readiness }) => readiness !== undefined,
  "a check with headers": ({ health }) => health?.headers !== undefined,
  when_cut_off: ({ whenCutOff }) => whenCutOff !== undefined,
  timeout: ({ timeoutMs }) => timeoutMs !== undefined,
  "ports.service": ({ ports }) => ports.some(({ service }) => service !== undefined),
};

/** Those that only members read. */
const specKeys: Keys<WorkloadSpec> = {
  "a schedule with L, W, # or @every": ({ schedule, backup }) =>
    [schedule, backup?.schedule, backup?.snapshotSchedule].some(needsLevel6),
  // Nobody asked for this default, so an older agent may run the release, and checks it as it always did.
  checkRoute: ({ template }) => template.checkRoute !== undefined,
  "[[jobs]]": ({ application }) => application !== undefined,
};

const used = <T>(keys: Keys<T>, value: T): readonly string[] => Object.keys(keys).filter((key) => keys[key]?.(value));

export const level6AgentKeys = (template: Template): readonly string[] => used(templateKeys, template);
export const needsLevel6Agent = (template: Template): boolean => level6AgentKeys(template).length > 0;

export const level6Keys = (spec: WorkloadSpec): readonly string[] => [
  ...used(templateKeys, spec.template),
  ...used(specKeys, spec),
];
