import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { between, matching } from "../../kernel/fields.ts";

const optional = Schema.optionalKey;
const VaultPath = matching(/^(?=.{1,256}$)\w[\w.-]*(?:\/\w[\w.-]*)*$/, "a path such as secret or team/kv");

export const Vault = Schema.Struct({
  url: matching(
    /^(?:https:\/\/(?:[A-Za-z0-9.-]{1,253}|\[[0-9A-Fa-f:]{2,45}\])|http:\/\/(?:127\.0\.0\.1|\[::1\]))(?::\d{1,5})?$/,
    "https://HOST[:PORT], or http://127.0.0.1:PORT",
  ),
  /** The mount path of the KV version 2 engine. */
  mount: VaultPath,
  /** The mount path of the AppRole method, below `auth/`. */
  authMount: VaultPath,
  namespace: optional(VaultPath),
  roleId: matching(/^[!-~]{1,256}$/, "a role ID"),
  secretId: matching(/^\$\{secrets:vault\/[\w./#-]{1,256}\}$/, "a reference such as ${secrets:vault/secret-id}"),
  /** PEM. Without it the system's authorities count. */
  ca: optional(matching(/^-----BEGIN CERTIFICATE-----[\w\s+/=-]{1,32000}$/, "certificates in PEM")),
});
export type Vault = typeof Vault.Type;

/** It is asked for the paths that begin with `prefix`. Without `vault` it is the store of the cluster's cloud. */
export const SecretStore = Schema.Struct({
  prefix: matching(/^(?=.{2,200}$)(?:[A-Za-z0-9][\w.-]*\/)+$/, "a folder such as apps/"),
  vault: optional(Vault),
  /** How often the leader looks for new versions. 0: never. Default: a minute. */
  checkEveryMs: optional(Schema.Union([Schema.Literal(0), between(1_000, 86_400_000)])),
});
export type SecretStore = typeof SecretStore.Type;

export const SecretStoreSet = defineEvent({ type: "SecretStoreSet", fields: { store: SecretStore } });
export const SecretStoreRemoved = defineEvent({ type: "SecretStoreRemoved", fields: {} });

export const secretStoreEvents = [SecretStoreSet, SecretStoreRemoved];
export type SecretStoreEvent = EventOf<(typeof secretStoreEvents)[number]>;
