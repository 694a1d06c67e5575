import { reject } from "@aether/core/internal/kernel/command";
import { secretRoutes } from "@aether/core/internal/workloads/secret/routes";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import { expect, it } from "vitest";
import { secretHandlers } from "./handlers.ts";

it("a member seals no SOPS ciphertext, whichever client sends it", async () => {
  const handler = secretHandlers.find(({ route }) => route === secretRoutes.routes.set);
  const parts = { store: readyCluster(1), secrets: { keyring: () => Promise.reject(new Error("this member has no keys")) } };
  const request = { caller: { name: "admin", role: "operator" }, params: { name: "token" } };
  const set = (value: string) => handler?.serve(parts as never, { ...request, payload: { base64: btoa(value) } } as never);
  expect(await set("ENC[AES256_GCM,data:AA==,iv:AA==,tag:AA==,type:str]")).toMatchObject({ reason: "invalid" });
  expect(await set("ENC[mine]")).toEqual(reject("not_ready", "this member has no keys", "ask another member with --endpoint"));
});
