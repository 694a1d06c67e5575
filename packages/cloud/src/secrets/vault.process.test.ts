/** The same stories against the fake and against HashiCorp's server, with our client and with hvac. */
import { execFile, spawnSync } from "node:child_process";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { FakeVault, type VaultWorld } from "../testing/vault/fake.ts";
import { readerOf } from "../testing/vault/reader.ts";
import { startRealVault } from "../testing/vault/real.ts";

const python = "/usr/bin/python3";
const hasHvac = spawnSync(python, ["-c", "import hvac"]).status === 0;
const hasVault = spawnSync("sh", ["-c", "command -v vault"]).status === 0;

const hvacScript = `
import hvac, json, sys
client = hvac.Client(url=sys.argv[1])
def attempt(call, *args, **named):
    try: return call(*args, **named)
    except hvac.exceptions.VaultError as error: return type(error).__name__
def read(path, **named): return attempt(lambda: client.secrets.kv.v2.read_secret_version(path, **named)["data"]["data"])
seen = [attempt(client.auth.approle.login, sys.argv[2], "wrong"), read("apps/db")]
auth = client.auth.approle.login(sys.argv[2], sys.argv[3])["auth"]
seen += [auth["renewable"], client.auth.token.renew_self()["auth"]["lease_duration"] > 50]
print(json.dumps(seen + [read("apps/db"), read("apps/db", version=1), read("apps/gone"), read("apps/none"), read("other")]))
`;

describe("the fake", () => {
  stories(() => FakeVault.start());
});
describe.skipIf(!hasVault)("HashiCorp's server", () => {
  stories(startRealVault);
});

function stories(start: () => Promise<VaultWorld>): void {
  let vault: VaultWorld;
  beforeAll(async () => {
    vault = await start();
    await vault.put("apps/db", { password: "first" });
    await vault.put("apps/db", { password: "zweites Wört\n", "tls.key": "key" });
    await vault.put("apps/gone", { password: "gone" });
    await vault.deleteNewest("apps/gone");
  }, 120_000);
  afterAll(() => vault.close());

  it("gives fields, versions, and the whole as JSON", async () => {
    const read = readerOf(vault);
    expect(await read("apps/db", { field: "password" })).toBe("zweites Wört\n");
    expect(await read("apps/db", { field: "tls.key" })).toBe("key");
    expect(await read("apps/db", { version: "1" })).toBe('{"password":"first"}');
  });

  it("tells what is missing, deleted or forbidden, and a wrong login", async () => {
    const read = readerOf(vault);
    expect(await read("apps/none")).toBe("NotFound: apps/none (apps/none in secret/): it is not there");
    expect(await read("apps/db", { version: "9" })).toMatch(/^NotFound: apps\/db@9/);
    expect(await read("apps/db", { field: "pin" })).toMatch(/^NotFound: .*no JSON with that field/);
    expect(await read("apps/gone")).toMatch(/^NotFound: .*deleted or destroyed/);
    expect(await read("other")).toMatch(/^Auth: .*policy does not allow/);
    const wrong = await readerOf(vault, { secretId: async () => "planted" })("apps/db");
    expect(wrong).toMatch(/^Transient: Vault refuses the login at auth\/approle \(invalid role or secret ID\)/);
  });

  it("renews a token without the secret ID, and logs in again when the token is revoked", async () => {
    let now = 0;
    let logins = 0;
    const read = readerOf(vault, { now: () => now, secretId: async () => (logins++, vault.secretId) });
    const readAt = async (ms: number) => ((now = ms), [await read("apps/db", { field: "tls.key" }), logins]);
    expect([await readAt(0), await readAt(45_000)]).toEqual([
      ["key", 1],
      ["key", 1],
    ]);
    await vault.revokeTokens();
    expect(await readAt(46_000)).toEqual(["key", 2]);
  });

  it.skipIf(!hasHvac)("answers hvac alike", async () => {
    const { stdout } = await promisify(execFile)(python, ["-c", hvacScript, vault.url, vault.roleId, vault.secretId], {
      env: {},
    });
    const values = [{ password: "zweites Wört\n", "tls.key": "key" }, { password: "first" }];
    expect(JSON.parse(stdout)).toEqual([
      "InvalidRequest",
      "Forbidden",
      true,
      true,
      ...values,
      "InvalidPath",
      "InvalidPath",
      "Forbidden",
    ]);
  });

  it("says when it is sealed, and when it is away", async () => {
    const read = readerOf(vault);
    await read("apps/db");
    await vault.seal();
    for (const reader of [read, readerOf(vault)]) expect(await reader("apps/db")).toMatch(/^Transient: Vault at .* is sealed/);
    await vault.close();
    expect(await read("apps/db")).toMatch(/^Transient: cannot reach Vault at /);
  });
}
