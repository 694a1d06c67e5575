/** `npm run fake-bmc`: a Redfish service on this computer until Ctrl-C, for trying out fences. */
import { parseArgs } from "node:util";
import { FakeRedfish } from "./fake-redfish.ts";
import { applyProfile, profiles } from "./profiles.ts";

const usage = `npm run --silent fake-bmc -- [OPTIONS] > bmc.toml

A BMC on 127.0.0.1 until Ctrl-C. It prints a file for "aether fence levels". The password is "tryout".

  --port N        default: any free one
  --profile NAME  behave like such a BMC, and print how; one of:
                  ${Object.keys(profiles).join(", ")}
  --pid PID       kill this process when the power goes off; may be repeated
  --busy N        answer 503 so many times before each answer
  --lag N         show the old power state for so many readings
  --no-sessions   all sessions are used up
  --deaf          accept orders, and do nothing
`;

function whole(text: string, least: number): number {
  if (!/^\d+$/.test(text) || Number(text) < least) throw new Error(`${text} is no whole number of at least ${least}`);
  return Number(text);
}

try {
  const number = { type: "string", default: "0" } as const;
  const flag = { type: "boolean", default: false } as const;
  const { values } = parseArgs({
    options: {
      port: number,
      profile: { type: "string", default: "standard" },
      pid: { type: "string", multiple: true },
      busy: number,
      lag: number,
      "no-sessions": flag,
      deaf: flag,
      help: flag,
    },
  });
  if (values.help) {
    process.stdout.write(usage);
    process.exit(0);
  }
  const pids = (values.pid ?? []).map((pid) => whole(pid, 2));
  const faults = { busy: whole(values.busy, 0), lag: whole(values.lag, 0), ignoresOrders: values.deaf };
  const bmc = applyProfile(new FakeRedfish({ ...faults, sessionsMax: values["no-sessions"] ? 0 : 4 }), values.profile);
  await bmc.listen(whole(values.port, 0));
  for (const { does, source } of profiles[values.profile] ?? []) process.stderr.write(`it ${does} (${source})\n`);
  bmc.password = "tryout";
  bmc.intercept = ({ method, path }) => {
    bmc.calls.length = 0;
    for (const from of bmc.boots.splice(0)) process.stderr.write(`the server has booted from ${encodeURI(from)}\n`);
    process.stderr.write(`${new Date().toISOString().slice(11, 23)} ${method} ${encodeURI(path)}\n`);
  };
  // Only once: later the number may be another process's.
  bmc.onPowerLoss = () => {
    for (const pid of pids.splice(0))
      try {
        process.kill(pid, "SIGKILL");
        process.stderr.write(`killed ${pid}\n`);
      } catch (error) {
        process.stderr.write(`could not kill ${pid}: ${(error as Error).message}\n`);
      }
  };
  const lines = Object.entries({ type: "redfish", ...bmc.access }).map(([key, value]) => `${key} = "${value}"\n`);
  process.stdout.write(`[[levels]]\n${lines.join("")}`);
  process.stderr.write(`a BMC listens at ${bmc.url} with the password "${bmc.password}"; Ctrl-C ends it\n`);
} catch (error) {
  process.stderr.write(`${(error as Error).message}\n\n${usage}`);
  process.exit(2);
}
