/** The names of the repositories below the address of `[volume_backup]`. Each is a folder there. The agent and the dashboard import this. */

/** Stands for the repository at the address itself, which all volumes share below feature level 9. */
export const sharedRepository = "shared";

/** Each other name has a dot, so none is that of one of restic's own folders, and restic ignores them in the shared repository. */
export const repositoryNamePattern =
  /^(?=.{1,200}$)(?:shared|(?:tenant\.[a-z][a-z0-9-]*\.)?(?:app|workload)\.[a-z][a-z0-9-]*(?:\.\d+)?)$/;

export interface RepositoryOwner {
  readonly tenant: string | null;
  readonly kind: "app" | "workload";
  readonly name: string;
}

/** A later owner of the same name gets the next generation: `app.shop`, `app.shop.2`, `tenant.acme.workload.db.3`. */
export function formatRepositoryName({ tenant, kind, name }: RepositoryOwner, generation = 1): string {
  return [...(tenant === null ? [] : ["tenant", tenant]), kind, name, ...(generation === 1 ? [] : [generation])].join(".");
}

/** Not for the shared repository, which has no owner. */
export function parseRepositoryName(text: string): { readonly owner: RepositoryOwner; readonly generation: number } {
  const [, tenant = null, kind, name = "", generation = 1] =
    /^(?:tenant\.([^.]+)\.)?([^.]+)\.([^.]+)(?:\.(\d+))?$/.exec(text) ?? [];
  return { owner: { tenant, kind: kind === "app" ? kind : "workload", name }, generation: Number(generation) };
}

/** A node can ask for the key of each generation, so there is a last one. */
const generationMax = 10_000;

/** Whether `name`, which may be any text, is that of one of the owner's repositories. */
export function isGenerationOf(owner: RepositoryOwner, name: string): boolean {
  const { generation } = parseRepositoryName(name);
  return generation >= 1 && generation <= generationMax && name === formatRepositoryName(owner, generation);
}

/** The entry of an order that gives the keys of this repository. Its own entry goes before one that stands for all generations. */
export function findOpened<Entry extends { readonly name: string; readonly withAllGenerations?: boolean }>(
  opened: readonly Entry[],
  name: string,
): Entry | undefined {
  const standsFor = (each: Entry): boolean =>
    each.withAllGenerations === true && isGenerationOf(parseRepositoryName(each.name).owner, name);
  return opened.find((each) => each.name === name) ?? opened.find(standsFor);
}

export const locateRepository = (address: string, name: string): string =>
  name === sharedRepository ? address : `${address.replace(/\/+$/, "")}/${name}`;

export const repositoryOf = (backup: { readonly repository?: string }): string => backup.repository ?? sharedRepository;
