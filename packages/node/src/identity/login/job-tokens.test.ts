/** A member's login service with the real rules, and tokens of oidc-provider. */
import { createPublicKey, hash, X509Certificate } from "node:crypto";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { afterAll, expect, it, onTestFinished, vi } from "vitest";
import { audienceForKey, audienceOf, type Issued } from "@aether/core/internal/identity/login/protocol";
import { logins } from "@aether/core/internal/identity/login/state";
import { loginRefusal } from "@aether/core/internal/identity/login/view";
import { SetTrustRule } from "@aether/core/internal/identity/pipeline/commands";
import { sampleRule } from "@aether/core/internal/identity/pipeline/testing/samples";
import type { Command } from "@aether/core/internal/kernel/command";
import { registry } from "@aether/core/internal/registry";
import { memberOf, readyCluster } from "@aether/core/internal/testing/rules-bench";
import { makeKey } from "../../agent/link/keys.ts";
import { deriveCa } from "../../base/pki/cluster-ca.ts";
import { LoginService, type LoginParts } from "./service.ts";
import { pushClaims, startCiSystem } from "./testing/ci-system.ts";
import { caPin } from "../../base/pki/ca-bundle.ts";

const { actions, gitlab } = pushClaims;
const cluster = { id: "1".repeat(32), name: "test" };
const authority = deriveCa("s".repeat(32), "test");
const audience = audienceOf(caPin((await authority).certificate));
const system = await startCiSystem();
afterAll(system.close);

const newKey = (): string => createPublicKey(makeKey()).export({ type: "spki", format: "pem" });
const claimsByRule = {
  shop: { repository_id: "74", ref: "refs/heads/main" },
  preview: { repository_id: "74", event_name: "pull_request" },
  gitlab: { project_id: "20", ref_path: "refs/heads/main" },
};

async function startMember() {
  const bench = readyCluster(1);
  bench.now = Date.now();
  for (const [id, wanted] of Object.entries(claimsByRule)) {
    const claims = Object.entries(wanted).map(([name, value]) => ({ name, value }));
    bench.try(SetTrustRule.of(id, { rule: { ...sampleRule, issuer: system.issuer, claims } }));
  }
  const settle = async ({ command }: { readonly command: Command }) => {
    const decision = bench.try(command, memberOf("n1"));
    return "rejected" in decision ? { ok: false, rejection: decision } : { ok: true, answer: decision.answer };
  };
  const parts = { node: "n1", cluster, registry, store: bench, gateway: { barrier: async () => 1, settle } };
  const service = new LoginService({
    ...parts,
    tls: { authority: () => authority },
    onRefused: () => undefined,
  } as unknown as LoginParts);
  const server = createServer((request, response) => void service.serve(request, response));
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());

  /** The name in the certificate, or why there is none. */
  async function logIn(token: string, rule = "shop", publicKey = newKey()): Promise<string> {
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1/login/pipeline`;
    const response = await fetch(url, { method: "POST", body: JSON.stringify({ rule, token, publicKey }) });
    const { certificate, message } = (await response.json()) as Issued & { readonly message: string };
    return response.ok ? (/operator\/([^,"]+)/.exec(new X509Certificate(certificate).subjectAltName ?? "")?.[1] ?? "") : message;
  }
  return { bench, logIn };
}

it.each([
  ["a push", "shop", actions, "shop.9f3c2a1.run-4711+"],
  ["a push at GitLab", "gitlab", gitlab, "gitlab.9f3c2a1.run-574+"],
  ["a pull request", "preview", { ...actions, event_name: "pull_request", ref: "refs/pull/12/merge" }, "preview.9f3c2a1"],
  ["another branch", "shop", { ...actions, ref: "refs/heads/main2" }, 'its ref is "refs/heads/main2"'],
  ["a tag with the branch's name", "gitlab", { ...gitlab, ref_path: "refs/tags/main" }, "its ref_path is"],
  ["a fork, or a new owner of the name", "shop", { ...actions, repository_id: "75" }, 'its repository_id is "75"'],
  ["a fork's pull request on main", "shop", { ...actions, event_name: "pull_request_target" }, "would have to name"],
  ["a merge request from a fork's main", "gitlab", { ...gitlab, pipeline_source: "merge_request_event" }, "would have to name"],
  ["a token without the claim", "shop", gitlab, "its repository_id is missing"],
  ["an unknown rule", "other", actions, "there is no trust rule other"],
])("the answer to %s", async (_case, rule, claims, expected) => {
  const { logIn } = await startMember();
  expect(await logIn(await system.mint(audience, claims), rule)).toContain(expected);
});

it("a token for another cluster or key, a forged one and an expired one leave no login", async () => {
  const { bench, logIn } = await startMember();
  for (const other of [audienceOf("2".repeat(32)), audienceForKey(audience, hash("sha256", newKey()))])
    expect(await logIn(await system.mint(other, actions))).toContain("has the audience");
  const token = await system.mint(audience, actions);
  const [header, payload] = token.split(".");
  const otherSignature = (await system.mint(audience, gitlab)).split(".")[2];
  const unsigned = Buffer.from('{"alg":"none"}').toString("base64url");
  for (const forged of ["nonsense", `${header}.${payload}.${otherSignature}`, `${unsigned}.${payload}.`])
    expect(await logIn(forged)).toContain("token is refused");
  vi.useFakeTimers({ toFake: ["Date"], now: Date.now() + 400_000 });
  onTestFinished(() => void vi.useRealTimers());
  expect(await logIn(token)).toContain('"exp"');
  expect(bench.world.count(logins)).toBe(0);
});

it("a token works for one key only, however its signature is spelled", async () => {
  const { logIn } = await startMember();
  const token = await system.mint(audience, actions);
  const key = newKey();
  const name = await logIn(token, "shop", key);
  expect(await logIn(token)).toContain("used before");
  // The last letter of an RSA signature has four unused bits.
  const respelled = token.slice(0, -1) + String.fromCodePoint(token.codePointAt(token.length - 1)! + 1);
  expect(await logIn(respelled)).toMatch(/used before|is refused/);
  expect(await logIn(token, "shop", key)).toBe(name);
});

it("an issuer's new key counts at once, and its withdrawn one no longer", async () => {
  const { logIn } = await startMember();
  expect(await logIn(await system.mint(audience, actions))).toContain("run-4711");
  const old = await system.mint(audience, { ...actions, run_id: "2" });
  system.rotateKeys();
  expect(await logIn(old)).toContain("no applicable key");
  expect(await logIn(await system.mint(audience, { ...actions, run_id: "3" }))).toContain("run-3");
});

it("20 jobs with equal claims and no jti are logged in at once", async () => {
  const { bench, logIn } = await startMember();
  const runJob = async (key: string) =>
    logIn(await system.mint(audienceForKey(audience, hash("sha256", key)), actions), "shop", key);
  const names = new Set(await Promise.all(Array.from({ length: 20 }, newKey).map(runJob)));
  expect([...names].filter((name) => loginRefusal(bench.world, name, 1, bench.now) === null)).toHaveLength(20);
});
