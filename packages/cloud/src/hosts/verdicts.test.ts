import { expect, it } from "vitest";
import type { HostFacts } from "./facts.ts";
import { checkHostFacts } from "./verdicts.ts";

const fit: HostFacts = {
  system: "Debian GNU/Linux 12 (bookworm)",
  libc: "glibc 2.36",
  missing: "",
  hasNftables: true,
  missingPackages: "",
  wireguard: "kernel",
  hasTun: true,
  hasPackageManager: true,
  containerEngine: "podman",
  hasRsync: true,
  processor: "x86_64",
  wordBits: 64,
  lacksMemoryController: false,
  systemd: 252,
  memoryKib: 980_000,
  dataFreeKib: 9e6,
  optFreeKib: 9e6,
  fileSystem: "xfs",
  syncMs: 2,
  aheadMs: 0,
  leftovers: "",
  claim: null,
  hasBundle: false,
  isActive: false,
  addresses: { own: [], routes: [], resolvers: [] },
};

it.each<[Partial<HostFacts>, string]>([
  [{}, ""],
  [{ libc: "" }, "distribution no"],
  [{ libc: "glibc 2.17" }, "distribution no"],
  [{ missing: "tar" }, "distribution no"],
  [{ processor: "aarch64" }, ""],
  [{ processor: "armv7l" }, "architecture no"],
  [{ wordBits: 32 }, "architecture no"],
  [{ lacksMemoryController: true }, "cgroups warning"],
  [{ systemd: Number.NaN }, "systemd no"],
  [{ systemd: 239 }, "systemd no"],
  [{ selinuxNeed: "allow_execmem on" }, "selinux no"],
  [{ hasNftables: false }, "nftables warning"],
  [{ hasRsync: false }, "rsync warning"],
  [{ memoryKib: 470_000 }, "memory warning"],
  [{ memoryKib: 240_000 }, "memory no"],
  [{ dataFreeKib: 2e6 }, "disk warning"],
  [{ dataFreeKib: Number.NaN }, "disk no"],
  [{ optFreeKib: 1e5 }, "disk no"],
  [{ fileSystem: "tmpfs" }, "disk no"],
  [{ syncMs: 80 }, "sync time warning"],
  [{ syncMs: Number.NaN }, "sync time no"],
  [{ aheadMs: 3_000 }, "clock warning"],
  [{ aheadMs: -90_000 }, "clock no"],
  [{ hasBundle: true }, "leftovers warning"],
])("a host with %o is judged: %s", (facts, expected) => {
  const doubts = checkHostFacts({ ...fit, ...facts }, { installations: [], otherHosts: [] }).filter(
    ({ verdict }) => verdict !== "ok",
  );
  expect(doubts.map(({ check, verdict }) => `${check} ${verdict}`).join()).toBe(expected);
});

it.each<[Partial<HostFacts>, string]>([
  [{}, "ok: in the kernel"],
  [{ missingPackages: "wireguard-tools" }, "ok: will be installed: wireguard-tools"],
  [{ missingPackages: "nftables", hasPackageManager: false }, "no: not installed: nftables"],
  [{ wireguard: "none" }, "ok: will be installed: wireguard-go"],
  [{ wireguard: "none", missingPackages: "iproute2", hasTun: false }, "ok: will be installed: iproute2"],
  [{ wireguard: "wireguard-go" }, "ok: wireguard-go, which is slower than the kernel's of Linux 5.6"],
  [{ wireguard: "wireguard-go", hasTun: false }, "no: the kernel has no WireGuard, and wireguard-go needs /dev/net/tun"],
])("for the private network, a host with %o gets %s", (facts, expected) => {
  const checks = checkHostFacts({ ...fit, ...facts }, { installations: [], otherHosts: [], hasPrivateNetwork: true });
  const found = checks.find(({ check }) => check === "wireguard");
  expect(`${found?.verdict}: ${found?.detail}`).toBe(expected);
});
