/** Names of secrets, and where each may go (docs/internals/workloads.md). A client can load this file alone. */

export const secretBytesMax = 64 * 1024;

/** An agent fetches secrets over a websocket at this path of a member's port for agents. */
export const agentSecretsPath = "/v1/agent/secrets";

/** The most references that an agent asks for in one request. */
export const fetchedMax = 256;

/** The need that an agent meets when it can fetch secrets from members. */
export const fetchNeed = "cluster-secrets";

/** Undefined for a secret of the whole cluster. */
export const owningTenant = (path: string): string | undefined => /^tenants\/([^/]+)\//.exec(path)?.[1];

/** What members use themselves. They send it to an address that an operator chooses, so each purpose has folders of its own. */
export const purposes = {
  switch: { receiver: "a fence device", folders: ["bmc/", "pdu/", "chassis/"] },
  zone: { receiver: "a zone feed", folders: ["dns/"] },
  consul: { receiver: "a Consul feed", folders: ["consul/"] },
  alert: { receiver: "an alert receiver", folders: ["alerts/"] },
  vault: { receiver: "Vault", folders: ["vault/"] },
  login: { receiver: "the provider of logins", folders: ["aether-login/"] },
  git: { receiver: "a git source", folders: ["aether-git/"] },
} as const;
export type Purpose = keyof typeof purposes;

/** Undefined for a secret that agents may get. Letter case is ignored, as some clouds' stores do. */
export const purposeOf = (path: string): Purpose | undefined =>
  (Object.keys(purposes) as Purpose[]).find((purpose) =>
    purposes[purpose].folders.some((folder) => path.toLowerCase().startsWith(folder)),
  );

/** The member's answer for one reference. `value` is Base64. `isOutage`: a later try may work. */
export type FetchedSecret = { readonly value: string } | { readonly fault: string; readonly isOutage: boolean };

/**
 * The other tenants whose secret could have the same name as this path in a cloud's store. Google's and Azure's stores write `-` for `/`,
 * so `b/db` of the tenant a is also `db` of the tenant a-b.
 */
export function otherOwnersOf(path: string): readonly string[] {
  const owner = owningTenant(path);
  const words = owner === undefined ? [] : path.toLowerCase().split(/[/.-]/).slice(1, -1);
  return words.map((_word, at) => words.slice(0, at + 1).join("-")).filter((name) => name !== owner);
}

/** Where the secrets of an application's project lie. Members use some folders themselves, such as `vault/`, and give no workload those. */
export const projectFolder = (application: string): string =>
  `${application}${purposeOf(`${application}/`) === undefined ? "" : "-app"}/`;

/** In a project's folder: the lines of its `.env` that no other secret holds as they are, such as an image's tag. No workload names it. */
export const otherVariablesName = ".env";

/** The most secrets that one request offers, reads, or lists as a project's. */
export const projectSecretsMax = 2_000;
