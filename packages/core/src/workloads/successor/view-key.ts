import { viewKey } from "../../kernel/view-key.ts";
import type { Template } from "../spec/spec.ts";
import type { MountedPaths } from "../spec/required-volumes.ts";

/** What a node is to load for an instance that it will run next. Its receipt is `{index, fault, isFinal}`. */
export interface LoadOrder {
  readonly index: number;
  readonly tenant: string | null;
  /** Digests. */
  readonly artifacts: readonly string[];
  readonly image?: NonNullable<Template["image"]>;
  /** Set if each VOLUME of the image must have a mount. */
  readonly mounted?: MountedPaths;
  /** References, such as `db@3#password`. */
  readonly secrets: readonly string[];
  /** Those whose trial must have passed. */
  readonly needs?: readonly string[];
  /** Of a release that keeps volumes: the node checks that it can open the databases there, which the placement `replaces` has now. */
  readonly release?: { readonly replaces: string; readonly template: Template };
}

/** What to load for an instance before it moves, under WORKLOAD.SLOT. Only the node that is to run it next gets it. */
export const successorsInView = viewKey<LoadOrder>("successor");
