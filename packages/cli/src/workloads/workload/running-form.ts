/**
 * The command writes `processors` by itself, from the nodes that the pool has today. A change of that key restarts the workload, so a
 * workload that keeps its program or image keeps the key as it is, whichever nodes have come or gone.
 */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { runsOneOf } from "@aether/core/internal/workloads/spec/processors";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, type Api } from "../../base/context/api.ts";
import { nullIfNotFound, readWorkload } from "../../base/placement/read.ts";
import type { OnlyOn } from "../artifact/runnable.ts";

type Content = Pick<Template, "artifact" | "image" | "processors">;

export interface RunningForm {
  readonly template: Content;
  /** Those of its instances. */
  readonly nodes: readonly string[];
}

/**
 * For a file without the key. `onlyOn`: what a new workload would get. `present`: the processors of the pool's nodes, if all are known.
 * A key that keeps the workload from a node is dropped, because somebody has then taken it out of the file.
 */
export function chooseProcessors(
  wanted: Content,
  running: Content | undefined,
  onlyOn: OnlyOn,
  present: readonly string[] | null,
): OnlyOn {
  if (running === undefined || !hasSameContent(wanted, running)) return onlyOn;
  const { processors } = running;
  if (processors === undefined) return undefined;
  return present?.every((processor) => runsOneOf(processor, processors)) === true ? processors : onlyOn;
}

const hasSameContent = (a: Content, b: Content): boolean =>
  isSameJson([a.artifact ?? null, a.image ?? null], [b.artifact ?? null, b.image ?? null]);

/** `name` is a workload's, or the full name of a service or a job. Undefined for a new one. */
export async function readRunningForm(api: Api, name: string): Promise<RunningForm | undefined> {
  const id = name.includes("/") ? await findWorkload(api, name) : name;
  const shown = id === undefined ? null : await readWorkload(api, id).catch(nullIfNotFound);
  if (shown === null || shown.state === "removed") return undefined;
  return { template: shown.spec.template, nodes: shown.instances.map(({ node }) => node) };
}

/** Of a service, the workload of its newest release. */
async function findWorkload(api: Api, fullName: string): Promise<string | undefined> {
  const id = await findId(api, fullName);
  const service = id === undefined ? null : await clientOf(api).applications.get(id).catch(nullIfNotFound);
  return service === null ? id : service.sides.at(-1)?.workload;
}

export async function findId(api: Api, fullName: string): Promise<string | undefined> {
  const { names } = await clientOf(api).names.resolve({ query: { names: fullName } });
  return names[0]?.matches[0]?.id;
}
