/** `npm run container-guest [-- --rootless]`: an agent in the test guest joins a local cluster and runs fixtures/workloads/container.toml. */
import assert from "node:assert/strict";
import { appendFileSync, cpSync } from "node:fs";
import { join } from "node:path";
import { bootGuest, guestObstacle, type Guest } from "@aether/node/internal/testing/guest/guest";
import { buildExampleImage } from "@aether/node/internal/testing/image-registry";
import { waitFor } from "../base/terminal/wait.ts";
import { Operator } from "./operator.ts";

const obstacle = guestObstacle();
if (obstacle !== null) throw new Error(`no guest on this computer: ${obstacle}`);

const { asUser, driver, volumes } = process.argv.includes("--rootless")
  ? {
      asUser: "HOME=/home/user setpriv --reuid 1000 --regid 1000 --clear-groups",
      driver: "folder",
      volumes: "/home/user/agent/volumes",
    }
  : { asUser: "", driver: "lvm", volumes: "/run/aether-lvm/data" };
const root = join(import.meta.dirname, "../../../..");
const operator = new Operator("containers", '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n');
const spec = join(operator.folder, "container.toml");
const folder = join(operator.folder, "guest");

async function aether(...words: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await operator.run(...words);
  process.stdout.write(`\n$ aether ${words.join(" ")}\n${stderr}${stdout}`);
  assert.equal(code, 0);
  return stdout;
}

/** An emulated agent joins slowly, and may bid too late. */
const untilDone = (...words: readonly string[]): Promise<string> =>
  waitFor<string>({ what: words.join(" "), withinMs: 400_000, everyMs: 10_000 }, () =>
    aether(...words).then(
      (ready) => ({ ready }),
      () => ({ waiting: "it has failed" }),
    ),
  );

async function exercise(guest: Guest, settings: string): Promise<void> {
  const startAgent = () =>
    guest.run(
      `${settings} ${asUser} setsid node aetherd.mjs agent --data-dir /home/user/agent >>agent.log 2>&1 & echo $! >agent.pid`,
    );
  await guest.run("truncate -s 256M /tmp/lvm; vgcreate data $(losetup --find --show /tmp/lvm)");
  await startAgent();
  await guest.run("until grep -q 'info joined' agent.log; do sleep 2; done");
  const url = (await untilDone("run", spec)).match(/http:\S+/g)?.at(-1);
  assert.match(await guest.run(`wget -qO- ${url}`), /Hello from a container/);
  assert.match(await aether("logs", "container"), /response:200/);
  await aether("exec", "container", "--", "touch", "/tmp/same");
  // Without root the guest gives a container no cgroup.
  assert.match(await aether("workload", "top", "container"), asUser === "" ? /running +\S+ +[\d.]+ [KM]iB / : /running +- +- /);

  await guest.run("kill -9 $(cat agent.pid); sleep 1");
  assert.match(await guest.run(`wget -qO- ${url}`), /Hello from a container/);
  await startAgent();
  await untilDone("exec", "container", "--", "ls", "/tmp/same");

  appendFileSync(spec, `\n[[volumes]]\nname = "data"\npath = "/data"\nsize = "16MiB"\ndriver = "${driver}"\n`);
  await untilDone("run", spec);
  await aether("workload", "cp", spec, "container:/data/copy");
  await aether("workload", "restart", "container");
  await guest.run(`grep -r 16MiB ${volumes}/container.0.data`);
  await aether("workload", "show", "container");
  await aether("workload", "remove", "container", "--purge", "--volumes", "--yes");
  await guest.run(`while [ "$(${asUser} podman --log-level=error ps -aq; lvs; ls ${volumes})" ]; do sleep 2; done`);
}

try {
  cpSync(join(root, "fixtures/workloads/container.toml"), spec);
  buildExampleImage(join(operator.folder, "container.tar"));
  cpSync(join(root, "packages/node/dist/aetherd.js"), join(folder, "aetherd.mjs"));
  await aether("cluster", "bootstrap", "--config", operator.file);
  const { token, addresses } = await operator.json<{ token: string; addresses: string[] }>("agent", "token", "create");
  const guest = await bootGuest({ folder, ports: addresses.map((address) => Number(address.split(":")[1])) });
  try {
    await exercise(guest, `AETHER_JOIN=${addresses.join(",")} AETHER_TOKEN=${token} AETHER_LVM=data`);
    process.stdout.write("\npassed\n");
  } catch (error) {
    process.stdout.write(await guest.run("tail -n 40 agent.log"));
    throw error;
  } finally {
    await guest.close();
  }
} finally {
  await operator.dispose();
}
