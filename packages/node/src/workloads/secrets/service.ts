/**
 * A member's sources of secrets: the cluster's own, then the outside store that is declared for the path. The cluster's own are sealed
 * (encrypted) in the log. A purpose is a use that members make of secrets themselves, such as for a fence device. Each has folders of its
 * own, which agents never get.
 */
import type { Secrets } from "@aether/cloud/internal/contract/provider";
import { extractField } from "@aether/cloud/internal/secrets/secret-field";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { SecretReference } from "@aether/core/internal/config/references";
import type { Stored, World } from "@aether/core/internal/kernel/world";
import type { SecretStore } from "@aether/core/internal/workloads/secret-store/events";
import { storeFor } from "@aether/core/internal/workloads/secret-store/state";
import {
  otherOwnersOf,
  purposeOf,
  purposes,
  type FetchedSecret,
  type Purpose,
} from "@aether/core/internal/workloads/secret/names";
import { sealedAt } from "@aether/core/internal/workloads/secret/state";
import { tenants } from "@aether/core/internal/workloads/tenant/state";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { referenceText } from "@aether/core/internal/workloads/spec/secrets";
import { SecretFault } from "./fault.ts";
import { makeKeyring, type Keyring } from "./keyring.ts";
import { LoginTurns } from "./vault-lockout.ts";
import { isClusterFileSecret, secretResolver } from "./lookup.ts";
import { unseal, type CaKeys } from "./seal.ts";
import type { OutsideStores } from "./stores.ts";

export interface SecretParts {
  readonly node: string;
  readonly store: { readonly world: World };
  readonly caKeys: CaKeys;
  readonly provider: {
    secretsFolder(): string;
    withCloudStore<T>(use: (store: Secrets) => Promise<T>): Promise<T | undefined>;
  };
}

export class MemberSecrets {
  readonly keyring: Keyring;
  readonly loginTurns: LoginTurns;
  readonly #parts: SecretParts;
  #stores: Promise<OutsideStores> | undefined;

  constructor(parts: SecretParts) {
    this.#parts = parts;
    this.keyring = makeKeyring(parts.node, parts.caKeys);
    this.loginTurns = new LoginTurns(parts.node);
  }

  /** The text of `${secrets:…}`, for the member's own use. Rejects with a message for people; `purposes` says which paths are allowed. */
  lookUp(text: string, purpose: Purpose): Promise<string> {
    const { node, provider } = this.#parts;
    const fromStore = async (reference: SecretReference): Promise<string | undefined> => {
      const own = await this.#readSealed(reference);
      if (own !== undefined) return extractSecretText(reference, own);
      // Vault's own credentials never come from Vault.
      const store = purpose === "vault" ? undefined : storeFor(this.#parts.store.world, reference.path);
      if (store === undefined && !this.#mayHaveCloud()) return undefined;
      return (await this.stores()).read(store, reference);
    };
    const places = {
      member: node,
      env: process.env,
      folder: provider.secretsFolder(),
      configuration: this.#configuration(),
      fromStore,
    };
    return secretResolver(places, purpose)(text);
  }

  /** For an agent that is granted these paths. Each secret is read once, so its fields fit together. */
  forAgent(references: readonly SecretReference[]): Promise<readonly FetchedSecret[]> {
    const keyring = once(this.keyring);
    const read = new Map<string, Promise<Buffer>>();
    const fetch = async ({ field, ...whole }: SecretReference): Promise<FetchedSecret> => {
      const bytes = read.getOrInsertComputed(referenceText(whole), () => this.#readForAgent(whole, keyring));
      const value = field === undefined ? await bytes : Buffer.from(extractSecretText({ ...whole, field }, await bytes));
      return { value: value.toString("base64") };
    };
    const failed = (error: Error) => ({ fault: error.message, isOutage: !(error instanceof SecretFault) || error.isOutage });
    return Promise.all(references.map((reference) => fetch(reference).catch(failed)));
  }

  /**
   * The current version of a secret that agents get from an outside store. The value is read too, and dropped: that needs no other
   * permission.
   */
  readonly versionOf = async (path: string): Promise<string | undefined> => {
    const store = purposeOf(path) === undefined ? this.#storeForAgents(path) : undefined;
    return store && (await (await this.stores()).resolve(store, { path }))?.version;
  };

  /** Loaded at the first use. */
  stores(): Promise<OutsideStores> {
    return (this.#stores ??= import("./stores.ts").then(
      ({ OutsideStores }) => new OutsideStores(this.#parts, (text) => this.lookUp(text, "vault"), this.loginTurns),
    ));
  }

  async #readForAgent(reference: SecretReference, keyring: Keyring): Promise<Buffer> {
    const { path, version } = reference;
    const purpose = purposeOf(path);
    if (purpose !== undefined)
      throw new SecretFault(`secret ${path} is kept for ${purposes[purpose].receiver}; use another folder`);
    const own = await this.#readSealed(reference, keyring);
    if (own !== undefined) return own;
    const store = this.#storeForAgents(path);
    const text = store && (await (await this.stores()).read(store, reference));
    if (text !== undefined) return Buffer.from(text);
    throw new SecretFault(
      version === undefined
        ? `there is no secret ${path}, in the cluster or in the node's folder secrets; see: aether secret set --help`
        : `secret ${path}@${version}: only Vault and a cloud's store have versions`,
    );
  }

  /** The outside store for the path, if one is declared. Throws for a path that agents must not get from it. */
  #storeForAgents(path: string): Stored<SecretStore> | undefined {
    const { world } = this.#parts.store;
    const store = storeFor(world, path);
    if (store === undefined) return undefined;
    if (isClusterFileSecret(this.#configuration(), path))
      throw new SecretFault(`secret ${path} is refused: the cluster file uses it`);
    if (store.row.vault === undefined && otherOwnersOf(path).some((name) => world.get(tenants, name) !== undefined))
      throw new SecretFault(`secret ${path} is refused: in a cloud's store that name could be another tenant's`);
    return store;
  }

  /** Undefined if the cluster has no such secret. Its own secrets have no versions, so a reference with one never matches. */
  async #readSealed({ path, version }: SecretReference, keyring = this.keyring): Promise<Buffer | undefined> {
    const sealed = version === undefined ? sealedAt(this.#parts.store.world, path) : undefined;
    if (sealed === undefined) return undefined;
    const key = (await keyring()).find(({ id }) => id === sealed.keyId);
    // This counts as an outage (the `true`): during a rotation another member may have the key, and `secret reseal` brings it back.
    if (key === undefined)
      throw new SecretFault(
        `secret ${path} is sealed under another cluster secret; set it again, or: aether secret reseal @FILE`,
        true,
      );
    const value = unseal(key, path, sealed);
    if (value === null) throw new SecretFault(`secret ${path} is damaged; set it again`);
    return value;
  }

  #configuration(): unknown {
    return theCluster(this.#parts.store.world)?.row.configuration;
  }

  #mayHaveCloud(): boolean {
    return (theCluster(this.#parts.store.world)?.row.provider ?? "local") !== "local";
  }
}

/** A field of JSON, or the whole text without its last line break. */
function extractSecretText({ path, field }: SecretReference, bytes: Uint8Array): string {
  const decoded = decodeText(bytes);
  if ("fault" in decoded) throw new SecretFault(`secret ${path} is no text in UTF-8`);
  const text = field === undefined ? decoded.text.replace(/\r?\n$/, "") : extractField(decoded.text, field);
  if (text === null) throw new SecretFault(`secret ${path} is no JSON with the field ${field} as a text, number or boolean`);
  return text;
}

function once<T>(make: () => Promise<T>): () => Promise<T> {
  let made: Promise<T> | undefined;
  return () => (made ??= make());
}
