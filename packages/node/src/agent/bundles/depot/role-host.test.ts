/** What a pull and a rollout give the launcher, on a folder that stands for a host. */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import type { TestBundle } from "../../../host/role-bundle/testing/test-bundle.ts";
import { idlePorts } from "../../../testing/test-agent.ts";
import { emptyView } from "../../link/view.ts";
import { makeFakeRoot, signedBundle } from "../testing/fake-root.ts";
import { addRke2 } from "../testing/fake-services.ts";
import { RoleHost, type RolePorts } from "./role-host.ts";

const withRke2 = signedBundle({
  components: [{ kind: "rke2", settings: { version: "v1.35.3+rke2r3", config: {} }, files: { "release/bin/rke2": "program" } }],
});

function makeHost(secrets: Readonly<Record<string, string>>) {
  const disk = makeFakeRoot();
  const fetchSecrets: RolePorts["fetchSecrets"] = (paths) =>
    Promise.resolve(
      paths.map((path) => (path in secrets ? { value: btoa(secrets[path]!) } : { fault: "not found", isOutage: false })),
    );
  const host = new RoleHost({ node: "a", root: disk.root, clock: idlePorts().clock, fetchSecrets } as RolePorts);
  /** Rejects with what it would wait for. */
  const inputsFor = (bundle: TestBundle, membership?: object) =>
    host.awaitInputs(bundle, {
      signal: new AbortController().signal,
      view: () => ({
        ...emptyView,
        things: membership ? { "rke2-node/a": { cluster: "core", server: null, ...membership } } : {},
      }),
      waits(why) {
        throw new Error(`waits ${why}`);
      },
    });
  return { disk, inputsFor };
}

const tokens = { "rke2/core/token": "token-of-the-servers", "rke2/core/agent-token": "token-of-the-agents" };

it("a lone first server that has lost its data gets no token, and joins another server once there is one", async () => {
  const { disk, inputsFor } = makeHost(tokens);
  addRke2(disk, "a", new Map());
  const first = { mode: "first-server" };
  expect(await disk.launch("install", withRke2, { inputs: await inputsFor(withRke2, first) })).toMatchObject({
    outcome: "changed",
  });
  expect(await inputsFor(withRke2, first)).toHaveProperty("rke2-token");
  rmSync(join(disk.root, "var/lib/rancher"), { recursive: true });
  await expect(inputsFor(withRke2, first)).rejects.toThrow("would start an empty cluster");
  expect(await inputsFor(withRke2, { mode: "server", server: "https://b:9345" })).toMatchObject({ "rke2-mode": "server" });
});

it("nor does one that has also lost the launcher's state, and would pull its role again", async () => {
  await expect(makeHost(tokens).inputsFor(withRke2, { mode: "first-server", hasServed: true })).rejects.toThrow("data is gone");
});

it.each([
  { kind: "aether_ops", settings: { onrampUser: "aether" } },
  { kind: "service_account", settings: { accounts: [{ name: "aether", password_from: "onramp-password" }] } },
] as const)("a role with a password in $kind waits for the cluster's secret, and then gets it", async (component) => {
  const bundle = signedBundle({ components: [{ ...component, files: {} }] });
  const path = "role-bundles/gnb/onramp-password";
  await expect(makeHost({}).inputsFor(bundle)).rejects.toThrow(`aether secret set ${path} -`);
  expect(await makeHost({ [path]: "two words \n" }).inputsFor(bundle)).toEqual({ "onramp-password": "two words " });
  expect(await makeHost({ [path]: "x" }).inputsFor(signedBundle({}))).toEqual({});
});
