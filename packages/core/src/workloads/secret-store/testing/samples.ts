import { SecretStoreRemoved, SecretStoreSet } from "../events.ts";

export const vaultSample = {
  url: "https://vault.example:8200",
  mount: "secret",
  authMount: "approle",
  namespace: "team",
  roleId: "59d6d1ca-47bb-4e7e-a40b-8be3bc5a0ba8",
  secretId: "${secrets:vault/secret-id}",
};

export const samples = [
  SecretStoreSet.of("corp", { store: { prefix: "apps/", vault: vaultSample } }),
  SecretStoreRemoved.of("corp", {}),
];
