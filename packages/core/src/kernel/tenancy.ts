/** A tenant's people and artifacts are named NAME@TENANT, so the tenant goes wherever the name goes (docs/internals/workloads.md). */

interface Named {
  readonly name: string;
}

/** Undefined for what belongs to the whole cluster. */
export const tenantOf = ({ name }: Named): string | undefined =>
  name.includes("@") ? name.slice(name.indexOf("@") + 1) : undefined;

export const qualified = (name: string, tenant: string | undefined): string =>
  tenant === undefined || name.endsWith(`@${tenant}`) ? name : `${name}@${tenant}`;

/** Whether the caller may know of a thing of this tenant, or of none. */
export function sees(caller: Named, owner: string | null | undefined): boolean {
  const tenant = tenantOf(caller);
  return tenant === undefined || tenant === owner;
}

/** Whether the caller reads only a part of the cluster: that of a tenant, or of the applications to which `world` is confined. */
export const isConfined = (world: { readonly confinement?: unknown }, caller: Named): boolean =>
  world.confinement !== undefined || tenantOf(caller) !== undefined;
