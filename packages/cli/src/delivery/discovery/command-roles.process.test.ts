/** Redis has no HTTP: a command checks its role, and its replica finds the first peer by a reference. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { has } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { expect, it, onTestFinished } from "vitest";
import { Operator } from "../../testing/operator.ts";

const files = {
  redis: `name = "redis"
replicas = 2
cpu = 0.1
cpu_limit = "none"
command = '''
[ \${instance:number} = 0 ] || set -- --replicaof \${peers.0:<address>} 16379
exec redis-server --bind \${instance:host} --port \${ports:redis} --protected-mode no --repl-diskless-sync-delay 0 "$@"'''
environment = { SELF = "redis://\${instance:address}:16379", SECOND = "\${peers.1:<address>}" }
ports = [{ name = "redis", protocol = "tcp", service = 16379 }]
roles = [{ name = "primary", command = "redis-cli -h \${instance:address} -p \${ports:redis} role | grep -qx master" }]
[peers]
`,
  client: `name = "client"
cpu = 0.1
cpu_limit = "none"
command = ["sleep", "900"]
uses = ["redis-primary"]
environment = { PRIMARY = "redis://\${services:redis-primary}" }
`,
};
const patiently = { timeout: 40_000, interval: 500 };

it.skipIf(!has("redis-server"))("the address of a role follows what a command says", { timeout: 240_000 }, async () => {
  const operator = new Operator(
    "command-roles",
    '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\nentrances = false\n',
  );
  onTestFinished(() => operator.dispose(), 60_000);
  await operator.bootstrap();
  for (const [name, text] of Object.entries(files)) {
    writeFileSync(join(operator.folder, `${name}.toml`), text);
    await operator.succeed("run", join(operator.folder, `${name}.toml`));
  }
  const ask = async (instance: string, words: string): Promise<string> => {
    const { stdout, stderr } = await operator.run("exec", instance, "--", "sh", "-c", `redis-cli -u ${words}`);
    return (stdout || stderr).trim();
  };
  await expect.poll(() => ask("client", "$PRIMARY set visits 1"), patiently).toBe("OK");
  await expect.poll(() => ask("redis.1", "$SELF get visits"), patiently).toBe("1");

  expect(await ask("redis.1", "$SELF replicaof no one")).toBe("OK");
  expect(await ask("redis.0", "$SELF replicaof $SECOND 16379")).toBe("OK");
  await expect.poll(() => ask("client", "$PRIMARY set visits 2"), patiently).toBe("OK");
  expect(await ask("redis.1", "$SELF get visits")).toBe("2");
});
