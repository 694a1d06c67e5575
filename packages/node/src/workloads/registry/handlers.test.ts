/** Who can have a member ask a registry. Every login is malformed, so a request that is let through ends before it connects. */
import type { Identity } from "@aether/core/internal/kernel/event";
import { ApplyBench } from "@aether/core/internal/sources/testing/apply-bench";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { loginPath } from "@aether/core/internal/workloads/secret/registry-login";
import { expect, it } from "vitest";
import { imageHandlers } from "./handlers.ts";
import { blueprint, ci, ScopeBench } from "@aether/core/internal/sources/scope/testing/scope-bench";

const tina: Identity = { name: "tina@shop", role: "operator" };
const letThrough = { message: expect.stringContaining("is not of the form USER:PASSWORD") };

function makeMember() {
  const bench = new ApplyBench();
  bench.applyFiles({ "t.toml": "[tenants.shop]" });
  const secrets = { forAgent: async () => [{ value: btoa("malformed") }] };
  const parts = { store: bench, gateway: { barrier: async () => 1 }, secrets };
  return {
    storeLogin: (host: string, as: Identity) => {
      const sealed = { keyId: "0".repeat(16), data: as.name.charAt(0).repeat(40) };
      bench.must(SetSecret.of(loginPath(host, "shop"), { sealed }), as);
    },
    ask: (host: string, caller: Identity) =>
      imageHandlers[0]?.serve(parts as never, { caller, query: { image: `${host}/web:1`, tenant: "shop" } } as never),
  };
}

it("a member asks no registry on its own machine for a tenant", async () => {
  const { storeLogin, ask } = makeMember();
  storeLogin("localhost:5000", operator);
  expect(await ask("localhost:5000", tina)).toMatchObject({ reason: "forbidden" });
  expect(await ask("localhost:5000", operator)).toMatchObject(letThrough);
});

it("a member asks for a tenant only where an operator of the cluster has stored the login", async () => {
  const { storeLogin, ask } = makeMember();
  const refusal = { reason: "forbidden", hint: expect.stringContaining("podman login images.invalid") };
  expect(await ask("images.invalid", tina), "a login of an outside store").toMatchObject(refusal);
  storeLogin("images.invalid", tina);
  expect(await ask("images.invalid", tina)).toMatchObject(refusal);
  expect(await ask("images.invalid", operator)).toMatchObject(letThrough);
  storeLogin("images.invalid", operator);
  expect(await ask("images.invalid", tina)).toMatchObject(letThrough);
});

it("a viewer and somebody with a scope read the settings only of private images that they see running", async () => {
  const bench = new ScopeBench();
  bench.setSecret("registries/images.invalid");
  bench.run({ ...blueprint("shop"), ...blueprint("bank") });
  const parts = {
    store: bench,
    gateway: { barrier: async () => 1 },
    secrets: { forAgent: async () => [{ value: btoa("malformed") }] },
  };
  const ask = (caller: Identity, name: string) =>
    imageHandlers[1]?.serve(parts as never, { caller, query: { image: `images.invalid/${name}:2` } } as never);
  const viewer: Identity = { name: "auditor", role: "viewer" };
  expect(await ask(viewer, "bank")).toMatchObject(letThrough);
  expect(await ask(viewer, "unused")).toMatchObject({ reason: "forbidden" });
  expect(await ask(operator, "unused")).toMatchObject(letThrough);
  expect(await ask(ci, "shop")).toMatchObject(letThrough);
  expect(await ask(ci, "bank")).toMatchObject({ reason: "forbidden" });
});
