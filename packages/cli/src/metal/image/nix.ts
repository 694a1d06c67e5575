/** Nix for the generic image, in a root of its own. It is Debian 13's: nixpkgs needs Nix 2.18, and Debian 12 has 2.8. */
import { readdirSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { nixRootFolder } from "@aether/node/internal/installer/systems/nix-root";
import { cached } from "../../base/tools/cache.ts";
import { openDebian, type DebianOptions } from "./debian.ts";
import { packInitramfs, type Entries } from "./initramfs.ts";
import { Tools } from "./tools.ts";

const nixSuite = "trixie";
const packages = ["busybox-static", "ca-certificates", "git", "nix-bin"];
const authorities = "usr/share/ca-certificates/mozilla";
/** Nix runs git for flakes in Git repositories, and loads libnss_dns by name. */
const programs = ["usr/bin/nix", "usr/bin/git", "usr/lib/git-core/git-remote-http", "usr/lib/x86_64-linux-gnu/libnss_dns.so.2"];

/** In a chroot there are no user namespaces, so the sandbox needs users to build as. Their numbers are those of NixOS. */
const builders = Array.from({ length: 32 }, (_, at) => `nixbld${at + 1}`);
const builderLines = builders.map((name, at) => `${name}:x:${30_001 + at}:30000::/var/empty:/bin/false\n`);

const files: Entries = {
  "usr/bin/nix-env": { link: "nix" },
  "usr/lib/git-core/git": { link: "../../bin/git" },
  "usr/lib/git-core/git-remote-https": { link: "git-remote-http" },
  "etc/passwd": { bytes: `root:x:0:0::/tmp/home:/bin/sh\n${builderLines.join("")}` },
  "etc/group": { bytes: `root:x:0:\nnixbld:x:30000:${builders.join()}\n` },
  "etc/hosts": { bytes: "127.0.0.1 localhost\n::1 localhost\n" },
  "etc/nix/nix.conf": {
    bytes: "build-users-group = nixbld\nmax-jobs = auto\nsandbox = true\nsandbox-paths = /bin/sh=/bin/busybox\n",
  },
};

/** A cached archive, which follows the others in the initramfs. */
export async function nixInitramfs(options: DebianOptions): Promise<string> {
  const tools = await Tools.unpack(await openDebian(options, nixSuite), "nix", packages);
  const folder = await cached(options.cache, "nix-initramfs", [tools.folder, programs, files], async (temporary) => {
    const certificates = readdirSync(join(tools.folder, authorities)).map(
      (name) => `${String(tools.read(join(authorities, name)))}\n`,
    );
    const entries: Entries = {
      ...(await tools.programs(Object.fromEntries(programs.map((path) => [path, join(tools.folder, path)])))),
      ...files,
      "etc/ssl/certs/ca-certificates.crt": { bytes: certificates.join("") },
    };
    const inRoot = Object.entries(entries).map(([path, entry]) => [`${nixRootFolder}/${path}`, entry] as const);
    await writeFile(join(temporary, "initramfs"), await packInitramfs(Object.fromEntries(inRoot)));
  });
  return join(folder, "initramfs");
}
