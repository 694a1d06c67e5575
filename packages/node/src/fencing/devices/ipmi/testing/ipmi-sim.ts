/** OpenIPMI's simulated BMC on loopback, for one test. A script keeps the power in a file. */
import { spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished } from "vitest";
import { randomLoopback } from "../../../../testing/loopback.ts";

const control = `case "$1 $2" in
  "get power") echo "power:$(cat power)" ;;
  "set power") echo "$3" > power; echo "$2 $3" >> orders ;;
  set*) echo "$2" >> orders ;;
esac
`;

export async function startIpmiSim(user: string, password: string) {
  const folder = mkdtempSync(join(tmpdir(), "aether-ipmi-"));
  const host = randomLoopback();
  const probe = createSocket("udp4").bind(0, host);
  await once(probe, "listening");
  const { port } = probe.address();
  await once(probe.close(), "close");
  const files = {
    "lan.conf": `name "bmc"
set_working_mc 0x20
startlan 1
  addr ${host} ${port}
  priv_limit admin
  allowed_auths_operator md5
  guid ${"a1".repeat(16)}
endlan
chassis_control "sh control"
user 2 true "${user}" "${password}" operator 10 md5
`,
    commands: "mc_setbmc 0x20\nmc_add 0x20 0 no-device-sdrs 1 1 1 0x9f 1 1\nmc_enable 0x20\n",
    control,
    power: "1\n",
    orders: "",
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
  const child = spawn("ipmi_sim", ["-n", "-c", "lan.conf", "-f", "commands", "-s", folder], { cwd: folder, stdio: "ignore" });
  const ended = once(child, "exit");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await ended;
    rmSync(folder, { recursive: true });
  });
  const bound = `${Buffer.from(host.split(".").map(Number).toReversed()).toString("hex")}:${port.toString(16).padStart(4, "0")}`;
  await expect.poll(() => readFileSync("/proc/net/udp", "utf8"), { timeout: 30_000 }).toContain(bound.toUpperCase());
  return { host, port, folder, orders: () => readFileSync(join(folder, "orders"), "utf8").split("\n").slice(0, -1) };
}
