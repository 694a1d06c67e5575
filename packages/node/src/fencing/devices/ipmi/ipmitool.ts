/** The power of a server by IPMI 2.0 over LAN. Each run of `ipmitool` opens and closes a session of its own. */
import { type ExecFileException } from "node:child_process";
import type { PowerFenceLevel } from "@aether/core/internal/cluster/fence-levels/levels";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { quote } from "../../bmc/quote.ts";
import { hardwareObeyMs, type PowerReading, type FenceDevice, type ResolveSecret } from "../fence-device.ts";

const runMs = 30_000;
const outputBytesMax = 65_536;
const passwordBytesMax = 20;

export async function openIpmi(
  level: Extract<PowerFenceLevel, { type: "ipmi" }>,
  resolveSecret: ResolveSecret,
  signal: AbortSignal,
  searchPath = process.env["PATH"],
): Promise<FenceDevice> {
  const { host, port, user, cipher } = level;
  const name = `IPMI at ${host} port ${port}`;
  const password = await resolveSecret(level.password);
  if (Buffer.byteLength(password) > passwordBytesMax || password.includes("\0"))
    throw new Error(`${name}: ${level.password} must have at most ${passwordBytesMax} bytes, and no NUL`);
  // With -E the password comes from the environment, which other users cannot read. OPERATOR is the least that may switch power.
  const login = ["-I", "lanplus", "-H", host, "-p", String(port), "-U", user, "-E", "-L", "OPERATOR", "-N", "2", "-R", "2"];
  if (cipher !== undefined) login.push("-C", String(cipher));
  const env = { PATH: searchPath, LC_ALL: "C", IPMI_PASSWORD: password };
  const run = async (...words: readonly string[]): Promise<string> => {
    signal.throwIfAborted();
    const options = { env, signal, timeout: runMs, killSignal: "SIGKILL", maxBuffer: outputBytesMax } as const;
    const { error, stdout, stderr } = await runToEnd("ipmitool", [...login, "chassis", ...words], options);
    if (error !== null) throw new Error(`${name}: ${explainError(error, quote(stderr, [password]))}`);
    return stdout;
  };
  const read = async (): Promise<PowerReading> => {
    const output = await run("power", "status");
    const power = /^Chassis Power is (on|off)$/m.exec(output)?.[1] as "on" | "off" | undefined;
    return { power: power ?? "unknown", evidence: `${name}: ${quote(output, power === undefined ? [password] : [])}` };
  };
  return {
    obeyMs: hardwareObeyMs,
    read,
    async set(action) {
      const verb = action === "reset" && (await read()).power === "off" ? "on" : action;
      await run("power", verb).catch(async (error: Error) => {
        // Some BMCs refuse to switch to the state that they have already.
        const reading = verb === "on" || verb === "off" ? await read().catch(() => undefined) : undefined;
        if (reading?.power !== verb) throw error;
      });
    },
    boot: {
      async once(device) {
        // IPMI calls all removable media but discs "floppy". ipmitool can exit with 0 after a refusal.
        const output = await run("bootdev", device === "usb" ? "floppy" : device, "options=efiboot");
        if (!output.includes("Set Boot Device to")) throw new Error(`${name} has not set the boot device`);
      },
    },
    close: () => Promise.resolve(),
  };
}

function explainError({ code, killed }: ExecFileException, words: string): string {
  if (code === "ENOENT") return "ipmitool is not installed on the leader; install it on every member";
  if (killed === true) return `no answer within ${runMs / 1_000} s`;
  if (words.includes("Unable to establish"))
    return `${words}; check address, user, password and cipher, and that IPMI over LAN is on`;
  return words || `ipmitool failed with ${code}`;
}
