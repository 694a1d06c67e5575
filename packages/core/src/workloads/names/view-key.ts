import { viewKey } from "../../kernel/view-key.ts";

/** What every agent gets of a service or a job, under its id, in `broadcast` frames. */
export interface NameInView {
  readonly application: string;
  /** Absent if its id is its name. */
  readonly shortName?: string;
  /** The full names that a service has had. They still lead to it, unless another has them now. */
  readonly formerNames?: readonly string[];
  /** The id of each short name in its `uses` that is not that name. It holds also when the used service has been removed. */
  readonly bound?: Readonly<Record<string, string>>;
  /** The blueprint that its application is a copy of. */
  readonly copyOf?: string;
  /** For agents below level 9, which would give a copy that is being removed the original's services in place of those that have gone. */
  readonly leavingCopyOf?: string;
  readonly tenant: string | null;
}

/** The names of an application's service, under the service's id. All agents get them in `broadcast` frames. */
export const serviceNamesInView = viewKey<NameInView>("app-service");
/** The names of an application's job, under its workload's id. All agents get them in `broadcast` frames. */
export const jobNamesInView = viewKey<NameInView>("workload");
