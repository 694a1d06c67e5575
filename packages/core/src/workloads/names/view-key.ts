import { viewKey } from "../../kernel/view-key.ts";

/** What every agent gets of a service or a job, under its id, in `broadcast` frames. Level 7. */
export interface NameInView {
  readonly application: string;
  /** Absent if its id is its name. */
  readonly shortName?: string;
  /** The full names that a service has had. They still lead to it, unless another has them now. */
  readonly formerNames?: readonly string[];
  readonly tenant: string | null;
}

export const serviceNamesInView = viewKey<NameInView>("app-service");
export const jobNamesInView = viewKey<NameInView>("workload");
