/** The script of a new machine, on a PATH that has stand-ins for apt, dnf and systemd. */
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { parseFailures } from "@aether/core/internal/config/package-script";
import { noPackages, type WantedPackages } from "@aether/core/internal/config/package-settings";
import { packageUnitScript, withPackages } from "./package-unit.ts";

const standard: WantedPackages = { ...noPackages, standard: true };
const done = "systemctl -q disable --no-reload aether-packages.service";

/** Each line of the file `faults` fails one call. An installed package becomes a program of its name. */
const manager = `fault=$(sed -n 1p faults); sed -i 1d faults
[ -z "$fault" ] || { echo "$fault"; exit 100; }
case $* in *update) exit ;; *typo*) echo "E: Unable to locate package typo"; exit 100 ;; esac
names=$(echo "$*" | sed 's/.*--no-remove //; s/^-qy install //')
echo "install $names" >>calls
for name in $names; do ln -sf true bin/$name; done`;

function openMachine(programs: readonly string[] = [], managerName = "apt-get") {
  const cwd = mkdtempSync(join(tmpdir(), "aether-packages-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const bin = join(cwd, "bin");
  mkdirSync(bin);
  const write = (name: string, text: string) => writeFileSync(join(cwd, name), text, { mode: 0o755 });
  const stub = (name: string, body: string) => write(`bin/${name}`, `#!/bin/sh\n${body}\n`);
  for (const tool of "cat cut date grep ln ls mkdir rm sed seq tail tr".split(" "))
    symlinkSync(execFileSync("sh", ["-c", `command -v ${tool}`], { encoding: "utf8" }).trim(), join(bin, tool));
  for (const name of ["true", "sync", "dpkg", ...programs]) stub(name, "");
  stub(managerName, manager);
  stub("systemctl", 'echo "systemctl $*" >>calls');
  stub("dpkg-query", 'echo "installed mawk awk, other "; echo "config-files git  "');
  // The machine is switched off in the pause after its second attempt.
  stub("sleep", '[ "$1" -lt 40 ] || kill $PPID');
  const boot = (wanted: WantedPackages, faults: readonly string[] = []) => {
    write("calls", "");
    write("faults", faults.map((line) => `${line}\n`).join(""));
    write("packages.sh", packageUnitScript(wanted, join(cwd, "state")));
    const { stdout } = spawnSync("/bin/sh", ["packages.sh"], { cwd, env: { PATH: bin }, encoding: "utf8" });
    return { failures: parseFailures(stdout), calls: readFileSync(join(cwd, "calls"), "utf8").trim().split("\n") };
  };
  return { boot, stub, has: (path: string) => existsSync(join(cwd, path)) };
}

it("a bare machine installs everything at once, and HAProxy's own service is masked before it exists", () => {
  expect(openMachine(["ip", "unshare"]).boot({ ...standard, network: "wireguard", further: ["git", "awk"] }).calls).toEqual([
    "systemctl -q mask haproxy.service",
    "install nftables wireguard-tools conntrack crun netavark iptables ca-certificates podman haproxy restic rsync xfsprogs git",
    done,
  ]);
});

it("leaves the owner's Docker and HAProxy alone, and adds no podman to a Docker that the file names", () => {
  expect(openMachine(["docker", "haproxy"]).boot(standard).calls).toEqual(["install restic rsync xfsprogs", done]);
  expect(openMachine(["haproxy"]).boot({ ...standard, further: ["docker.io"] }).calls[0]).toBe(
    "install restic rsync xfsprogs docker.io",
  );
});

it("uses the names of dnf", () => {
  const { calls } = openMachine([], "dnf").boot({ ...noPackages, network: "wireguard" });
  expect(calls[0]).toBe("install nftables iproute wireguard-tools conntrack-tools");
});

it("a misspelt package costs no other, is named, and does not hold the agent back", () => {
  const machine = openMachine(["docker"]);
  const { calls, failures } = machine.boot({ ...standard, further: ["typo", "git"] });
  expect(calls.slice(1)).toEqual(["install haproxy", "install restic", "install rsync", "install xfsprogs", "install git"]);
  expect(failures[0]).toEqual({ name: "typo", cause: "E: Unable to locate package typo" });
  expect(["state/failed.typo", "packages.sh.tried", "state/first-attempt"].map(machine.has)).toEqual([true, true, false]);
});

it.each([
  ["E: Could not get lock /var/lib/apt/lists/lock", 20],
  ["E: Failed to fetch", 4],
])("the first attempt outlasts: %s", (fault, times) => {
  const machine = openMachine();
  expect(machine.boot({ ...noPackages, further: ["git"] }, Array(times).fill(fault))).toEqual({
    calls: ["install git", done],
    failures: [],
  });
  expect(machine.has("state/failed.git")).toBe(false);
});

it("names a mirror that is away, and tries again later", () => {
  const round = ["W: Failed to fetch InRelease", "E: Unable to locate package git", "E: Unable to locate package git"];
  expect(openMachine().boot({ ...noPackages, further: ["git"] }, [round, round, round].flat())).toEqual({
    failures: [{ name: "git", cause: "E: Unable to locate package git; W: Failed to fetch InRelease" }],
    calls: ["install git", done],
  });
});

it("after a power cut it finishes a package whose program was unpacked already", () => {
  const machine = openMachine(["docker", "haproxy", "rsync", "mkfs.xfs"]);
  machine.stub("dpkg", "ln -s true bin/restic; kill $PPID");
  machine.boot(standard);
  machine.stub("dpkg", "");
  expect(machine.boot(standard).calls).toEqual(["install restic", done]);
});

it("holds back the agent, but not the member", () => {
  const config = { write_files: [], runcmd: [["start"]] };
  expect(withPackages(config, standard, "member").write_files[1]?.content).toContain("\nBefore=aetherd-agent.service\n");
  expect(withPackages(config, standard, "agent").write_files[1]?.content).toContain("\nBefore=aetherd.service\n");
  expect(withPackages(config, standard, "agent").runcmd.at(-1)).toEqual(["start"]);
  expect(withPackages(config, noPackages, "agent")).toBe(config);
});
