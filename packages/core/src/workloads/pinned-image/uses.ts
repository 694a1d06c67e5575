/** Which pinned images a workload or a service needs, now or later. */
import { hash } from "node:crypto";
import type { ServiceRow } from "../../delivery/application/state.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import type { WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import type { PinnedImageRow } from "./state.ts";

export interface ImageUse {
  /** Of the image's row. A tenant has its own, since it has its own login. */
  readonly id: string;
  readonly reference: string;
  readonly tenant: string | undefined;
  readonly user: NonNullable<PinnedImageRow["droppedFor"]>;
  /** It is needed after hours without a container, in which a node would remove it. */
  readonly isKept: boolean;
}

export function imagesOfWorkload(name: string, { spec, wanted, released }: WorkloadRow): readonly ImageUse[] {
  if (isRemoved(wanted)) return [];
  const owner = spec.service ?? spec.application;
  const user: ImageUse["user"] = { kind: owner === undefined ? "workload" : "service", name: spec.service ?? name };
  return [...useOf(spec, user, spec.schedule !== undefined), ...useOf(released?.previous, { kind: "rollback", name }, true)];
}

/** The stable release is kept too: it may be scaled to zero, and is the way back while a deployment replaces it. */
export function imagesOfService(name: string, { stable, previous, removing }: ServiceRow): readonly ImageUse[] {
  if (removing) return [];
  return [...useOf(stable?.spec, { kind: "service", name }, true), ...useOf(previous?.spec, { kind: "rollback", name }, true)];
}

function useOf(spec: WorkloadSpec | null | undefined, user: ImageUse["user"], isKept: boolean): readonly ImageUse[] {
  const image = spec?.template.image;
  if (image === undefined || !("reference" in image) || !/^[^@]+@sha256:[0-9a-f]{64}$/.test(image.reference)) return [];
  const id = hash("sha256", `${spec?.tenant ?? ""} ${image.reference}`).slice(0, 32);
  return [{ id, reference: image.reference, tenant: spec?.tenant, user, isKept }];
}
