/** Reads from Vault and from the cloud's store, through the interface that they share. */
import type { CloudError, Secrets, SecretValue } from "@aether/cloud/internal/contract/provider";
import { VaultClient, type FellowLogins } from "@aether/cloud/internal/secrets/vault";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import type { SecretReference } from "@aether/core/internal/config/references";
import { isSopsCiphertext } from "@aether/core/internal/kernel/text/sops-text";
import type { Stored } from "@aether/core/internal/kernel/world";
import type { SecretStore, Vault } from "@aether/core/internal/workloads/secret-store/events";
import { secretStores } from "@aether/core/internal/workloads/secret-store/state";
import { result, runPromise } from "effect/Effect";
import { value as reveal } from "effect/Redacted";
import { isSuccess } from "effect/Result";
import { SecretFault } from "./fault.ts";
import type { SecretParts } from "./service.ts";

const readMs = 10_000;
/** These errors are about the one secret, and will not pass by themselves. Others count as an outage of the store. */
const lasting: readonly CloudError["_tag"][] = ["NotFound", "Invalid", "Unsupported"];

export class OutsideStores {
  readonly #parts: SecretParts;
  readonly #lookUp: (text: string) => Promise<string>;
  readonly #fellows: FellowLogins | undefined;
  /** By the store's name. A client keeps its token until the store is changed. */
  readonly #vaults = new Map<string, { readonly index: number; readonly client: VaultClient }>();

  constructor(parts: SecretParts, lookUp: (text: string) => Promise<string>, fellows?: FellowLogins) {
    this.#parts = parts;
    this.#lookUp = lookUp;
    this.#fellows = fellows;
  }

  /** Without a declared store it asks the cloud's. Undefined when there is no store to ask. */
  async read(store: Stored<SecretStore> | undefined, reference: SecretReference): Promise<string | undefined> {
    const found = await this.resolve(store, reference);
    if (found === undefined) return undefined;
    const text = reveal(found.value);
    if (isSopsCiphertext(Buffer.from(text)))
      throw new SecretFault(`secret ${reference.path} is encrypted with SOPS; put the decrypted value into the store`);
    return text;
  }

  resolve(store: Stored<SecretStore> | undefined, reference: SecretReference): Promise<SecretValue | undefined> {
    const read = async (secrets: Secrets): Promise<SecretValue> => {
      const answer = await runPromise(result(secrets.resolve(reference)), { signal: AbortSignal.timeout(readMs) }).catch(
        () => null,
      );
      if (answer === null)
        throw new SecretFault(`store ${store?.id ?? "of the cloud"} gave no answer in ${readMs / 1_000} s`, true);
      if (isSuccess(answer)) return answer.success;
      const error = answer.failure;
      const isLasting = lasting.includes(error._tag) || (error._tag === "Auth" && error.kind === "forbidden");
      throw new SecretFault(
        `${store === undefined ? `At ${error.provider}` : `store ${store.id}`}: ${error.message}`,
        !isLasting,
      );
    };
    return store?.row.vault === undefined
      ? this.#parts.provider.withCloudStore(read)
      : read(this.#vault(store, store.row.vault).secrets);
  }

  /** Tests a store with a new login, so that a token from before does not hide a wrong secret ID. */
  async check(store: Stored<SecretStore>, reference: SecretReference | undefined): Promise<void> {
    if (store.row.vault !== undefined) await this.#vault(store, store.row.vault).logIn();
    else if ((await this.#parts.provider.withCloudStore(async () => true)) === undefined)
      throw new SecretFault("the cluster's cloud keeps no secrets");
    if (reference !== undefined) await this.read(store, reference);
  }

  #vault({ id, index }: Stored, vault: Vault): VaultClient {
    const { world } = this.#parts.store;
    for (const [name, kept] of this.#vaults) {
      if (world.get(secretStores, name)?.index === kept.index) continue;
      kept.client.close();
      this.#vaults.delete(name);
    }
    const known = this.#vaults.get(id)?.client;
    if (known !== undefined) return known;
    const provider = theCluster(world)?.row.provider ?? "local";
    const client = new VaultClient({ ...vault, provider, fellows: this.#fellows, secretId: () => this.#lookUp(vault.secretId) });
    this.#vaults.set(id, { index, client });
    return client;
  }
}
