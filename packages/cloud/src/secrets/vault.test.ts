import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, it, onTestFinished } from "vitest";
import { FakeVault } from "../testing/vault/fake.ts";
import { readerOf } from "../testing/vault/reader.ts";

async function vaultWithWord(...tls: Parameters<typeof FakeVault.start>): Promise<FakeVault> {
  const vault = await FakeVault.start(...tls);
  onTestFinished(vault.close);
  await vault.put("apps/db", { word: "open" });
  return vault;
}
const word = ["apps/db", { field: "word" }] as const;

it("readers share one login, renew it late in its life, and log in anew at its limit or after a long pause", async () => {
  const vault = await vaultWithWord();
  let seconds = 0;
  vault.now = () => seconds * 1_000;
  const read = readerOf(vault, { now: vault.now });
  const callsAt = async (time: number): Promise<string> => {
    seconds = time;
    expect(await Promise.all([read(...word), read(...word)])).toEqual(["open", "open"]);
    return vault.calls
      .splice(0)
      .filter((call) => call !== "read")
      .join();
  };
  const calls: string[] = [];
  for (const time of [0, 39, 41, 100, 146, 1_000]) calls.push(await callsAt(time));
  expect(calls).toEqual(["login", "", "renew", "renew", "renew,login", "renew,login"]);
});

it("a forbidden path causes at most one login a second", async () => {
  const vault = await vaultWithWord();
  const read = readerOf(vault, { now: () => 0 });
  for (let tries = 0; tries < 3; tries++) await read("other");
  expect(vault.calls).toEqual(["login", "read", "read", "read"]);
});

it("a refused secret ID is not tried again for an hour, so Vault does not lock the role, and a corrected one works at once", async () => {
  const vault = await vaultWithWord();
  let minutes = 0;
  let secretId = "mistyped";
  const read = readerOf(vault, { now: () => minutes * 60_000, secretId: async () => secretId });
  for (; minutes <= 60; minutes += 5) expect(await read(...word)).toMatch(/^Transient: .*invalid role or secret ID.*in \d+ min/);
  expect(vault.calls).toEqual(["login", "login"]);
  secretId = vault.secretId;
  expect(await read(...word)).toBe("open");
});

it("a login that is denied names the lockout, and works as soon as that is lifted", async () => {
  const denying: { namespace: string | undefined } = { namespace: "denies" };
  const vault = Object.assign(await vaultWithWord(), denying);
  const read = readerOf(vault);
  expect(await read(...word)).toContain("vault write -f sys/locked-users/MOUNT_ACCESSOR/unlock/ROLE_ID");
  vault.namespace = undefined;
  expect(await read(...word)).toBe("open");
});

it("the namespace goes with login and read", async () => {
  const vault = Object.assign(await vaultWithWord(), { namespace: "team/a" });
  expect(await readerOf(vault, { namespace: "team/a" })(...word)).toBe("open");
  expect(await readerOf(vault)(...word)).toMatch(/refuses the login.*namespace/);
});

it("a certificate counts only under the authority that is named", async () => {
  const make =
    "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout - -subj /CN=vault -addext subjectAltName=IP:127.0.0.1";
  const pem = execFileSync("openssl", make.split(" "), { encoding: "utf8", stdio: "pipe" });
  const vault = await vaultWithWord({ cert: pem, key: pem });
  expect(await readerOf(vault)(...word)).toMatch(/^Transient: cannot reach Vault.*name its authority with --ca/);
  expect(vault.calls).toEqual([]);
  expect(await readerOf(vault, { ca: pem.slice(pem.indexOf("-----BEGIN CERT")) })(...word)).toBe("open");
});

it.for([
  [200, "planted {", /^Invalid: .*no KV engine of version 2/],
  [200, '{"data": {"word": "planted"}}', /^Invalid: .*no KV engine of version 2/],
  [200, "planted".repeat(2_000_000), /more than 1 MiB/],
  [307, "", /standby that redirects/],
  [502, "<html>planted", /^Transient: .*answers: status 502$/],
  [500, '{"errors": ["a\\nb\\u001b", 7]}', /^Transient: .*answers: a b$/],
  [404, "null", /^NotFound/],
] as const)("a strange answer with status %i is told without its content", async ([status, body, expected]) => {
  const login = '{"auth": {"client_token": "t", "lease_duration": 0}}';
  const server = createServer(({ method }, response) =>
    method === "POST" ? response.end(login) : response.writeHead(status).end(body),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  const said = await readerOf(new FakeVault(), { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}` })(...word);
  expect(said).toMatch(expected);
  expect(said).not.toContain("planted");
});
