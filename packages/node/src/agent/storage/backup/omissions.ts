/** The files that a backup lacks. Those that a running program has deleted meanwhile are no loss; any other one is. */
import { isAbsolute } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { installedNode } from "../../installed-program.ts";
import { runTool } from "../../workloads/runtime/tool.ts";
import { omissionIn, type Omission } from "./restic-output.ts";

const unexplainedMax = 10_000;
/** Paths for one command line. */
const batch = 100;

export class Omissions {
  #first: Omission | null = null;
  readonly #unexplained: Omission[] = [];

  /** A line of restic's standard error. */
  readonly take = (line: string): void => {
    const omission = this.#first?.isDeleted === false ? null : omissionIn(line);
    if (omission?.unexplained !== undefined && this.#unexplained.length < unexplainedMax) this.#unexplained.push(omission);
    else this.#first = omission ?? this.#first;
  };

  /** The omission to report: a deleted file only if there is no other kind. Where restic gave no reason, it checks whether the file is gone. */
  async gravest(folder: string): Promise<Omission | null> {
    if (this.#first?.isDeleted === false) return this.#first;
    for (let at = 0; at < this.#unexplained.length; at += batch) {
      const some = this.#unexplained.slice(at, at + batch);
      const paths = some.map(({ unexplained: item = "" }) => (isAbsolute(item) ? item : `${folder}/${item}`));
      const place = await runTool(installedNode(), ["--eval", placeOfFirstPresent, "--", ...paths]);
      if (place !== "") return some[Number(place)] ?? null;
    }
    const [gone] = this.#unexplained;
    return gone === undefined ? this.#first : { ...gone, isDeleted: true };
  }
}

const placeOfFirstPresent = embed(import.meta.url, "./first-present.program.ts");
