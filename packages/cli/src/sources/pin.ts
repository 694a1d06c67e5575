/** Pins the paths, artifacts, image tags and flakes of objects to digests and commits. */
import type { FileObject } from "@aether/core/internal/sources/file/read";
import { fleetKindOf, fromFleetSpec, toFleetSpec } from "@aether/core/internal/sources/object/kinds";
import type { DeclaredObject } from "@aether/core/internal/sources/object/object";
import type { Source } from "@aether/core/internal/workloads/file/parse";
import { pinObject } from "@aether/node/internal/sources/pin-object";
import type { Connection } from "../base/context/connection.ts";
import type { Shell } from "../base/terminal/shell.ts";
import { pinnedPolicy } from "../delivery/scaling/pin-model.ts";
import { lockFlakes } from "../metal/fleet-file/lock-flakes.ts";
import { beside, withAbsolutePaths } from "../workloads/workload/file.ts";
import { pinnedSpec, readClusterFacts, type Pins } from "../workloads/workload/pin.ts";
import { inFile } from "./files.ts";

const isLocal = ({ from }: Pick<Source, "from">): boolean => from !== "artifact" && from !== "registry";

/** Whether it names something on this computer, which the cluster must get before the object. */
export const hasUploads = ({ workloads, scalings }: FileObject): boolean =>
  workloads.some(({ sources }) => sources.some(isLocal)) || scalings.some(({ model }) => model !== undefined && isLocal(model));

export class Pinner {
  readonly #connection: Connection;
  readonly #shell: Shell;
  readonly #isCommit: boolean;
  readonly #known: Pins = new Map();

  constructor(connection: Connection, shell: Shell, isCommit: boolean) {
    this.#isCommit = isCommit;
    this.#connection = connection;
    this.#shell = shell;
  }

  /** Uploads nothing. */
  async pin(objects: readonly FileObject[]): Promise<readonly DeclaredObject[]> {
    const pinned: DeclaredObject[] = [];
    for (const object of objects) pinned.push(await inFile(object.document.file, this.#pinOne(object, false)));
    const locked = fromFleetSpec(await lockFlakes(toFleetSpec(pinned), this.#shell));
    return [...locked, ...pinned.filter(({ kind }) => fleetKindOf(kind) === undefined)];
  }

  /** A file that has changed since {@link pin} gets another digest. The cluster then lacks the planned one, and refuses the plan. */
  async upload(objects: readonly FileObject[]): Promise<void> {
    for (const object of objects.filter(hasUploads)) await inFile(object.document.file, this.#pinOne(object, true));
  }

  #pinOne(object: FileObject, uploads: boolean): Promise<DeclaredObject> {
    const { file } = object.document;
    return pinObject(
      object,
      (workload) =>
        pinnedSpec(withAbsolutePaths(file, workload), this.#connection, this.#shell, uploads, this.#known, this.#isCommit),
      (scaling) => pinnedPolicy(scaling, (written) => beside(file, written), this.#connection, this.#shell, uploads),
      (workload) => readClusterFacts(this.#connection, workload),
    );
  }
}
