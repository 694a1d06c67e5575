/** A source of Debian packages inside the lab. It has what Aether installs on a node, and all that those packages depend on. */
import { execFile } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { completeDebianPackages, packageOf } from "@aether/core/internal/config/node-programs";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { labCache } from "./debian-root.ts";
import type { HostsLab } from "./lab.ts";

/** The outsider that serves the packages. */
export const packageHost = { name: "packages", last: 53, address: "192.0.2.53" } as const;

const nodeLibrary = "libatomic1";
const allPackages = [nodeLibrary, ...completeDebianPackages, packageOf("wireguard-go"), packageOf("java"), packageOf("git")];

// The packages are stored without compression, because xz would take most of the time of each machine's first boot.
const recipeFor = (packages: readonly string[]): string => `set -eu
source=$1
[ ! -d "$source" ] || exit 0
umask 022
rm -rf "$source.new"
mkdir -p "$source.new/work/lists/partial" "$source.new/work/archives/partial"
cd "$source.new/work"
: >status
apt() { apt-get -qq -o "Dir::State=$PWD" -o "Dir::State::status=$PWD/status" -o "Dir::Cache=$PWD" -o APT::Sandbox::User=root "$@"; }
apt update
apt install --download-only --no-install-recommends ${[...new Set(packages)].toSorted().join(" ")}
echo 2.0 >debian-binary
for package in archives/*.deb; do
  dpkg-deb --ctrl-tarfile "$package" >control.tar
  dpkg-deb --fsys-tarfile "$package" >data.tar
  ar qcS "../$(basename "\${package%%_*}").deb" debian-binary control.tar data.tar
done
cd ..
rm -rf work
dpkg-scanpackages --hash sha256 . >Packages
mv "$source.new" "$source"
`;

/** Its folder. The first call downloads the packages from this computer's sources; others wait for it. */
export async function packageSource(packages: readonly string[] = allPackages): Promise<string> {
  const recipe = recipeFor(packages);
  mkdirSync(labCache, { recursive: true, mode: 0o700 });
  const source = join(labCache, `packages-${hash("sha256", recipe).slice(0, 12)}`);
  await promisify(execFile)("flock", [`${source}.lock`, "sh", "-c", recipe, "sh", source]);
  return source;
}

/** The folder of a source that has only what Node needs. */
export const nodeLibrarySource = (): Promise<string> => packageSource([nodeLibrary]);

export async function servePackages(lab: HostsLab): Promise<void> {
  const source = await packageSource();
  await lab.connectOutsider(packageHost.name, packageHost.last);
  await lab.sh(`nsenter --net=/run/netns/${packageHost.name} busybox httpd -p 80 -h ${quoted(source)}`);
}

/** Makes `uri` the only source of the Debian whose root is the current folder. Java's package fails without a folder for its manual. */
export const aptSourceScript = (uri: string): string => `mkdir -p etc/apt/apt.conf.d usr/share/man/man1
echo 'deb [trusted=yes] ${uri} ./' >etc/apt/sources.list
echo 'Dir::Etc::SourceParts "/dev/null"; Acquire::Languages "none"; Acquire::http::Proxy "DIRECT";' >etc/apt/apt.conf.d/zz-lab`;

/** Lets these running machines install all packages. Once for a lab. */
export async function offerPackages(lab: HostsLab, names: readonly string[]): Promise<void> {
  await servePackages(lab);
  await Promise.all(names.map((name) => lab.on(name, `cd /\n${aptSourceScript(`http://${packageHost.address}/`)}`)));
}
