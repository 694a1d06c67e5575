/** Up to 0.2.0 the `provisioner` of a bootstrap was its `maker`. */
import type { Provisioner } from "@aether/cli/internal/cluster/provision/provisioner";
import type * as current from "@aether/cli/internal/cluster/provision/steps";

export type Bootstrap = Omit<current.Bootstrap, "provisioner"> & { readonly maker: Maker };
export type Maker = {
  readonly [K in keyof Provisioner]: Provisioner[K] extends (b: never, ...rest: infer A) => infer R
    ? (b: Bootstrap, ...rest: A) => R
    : never;
};

/** The step gets both fields, so that it can hand its bootstrap on to a maker of the caller's own. */
export const withMaker =
  <A extends unknown[], R>(step: (b: current.Bootstrap, ...rest: A) => R) =>
  (b: Bootstrap | current.Bootstrap, ...rest: A): R =>
    step("maker" in b ? { ...b, provisioner: b.maker as unknown as Provisioner } : b, ...rest);

/** Only the type differs: no provisioner reads the field that holds it. */
export const givingMaker = <A extends unknown[], R>(make: (...args: A) => R) =>
  make as (...args: A) => R extends Provisioner ? R & Maker : Promise<Provisioner & Maker>;
