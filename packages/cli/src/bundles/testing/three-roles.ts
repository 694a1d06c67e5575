/** The tutorial's roles, and more. Each version of gnb differs in every component that has a value of its own. */
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse } from "yaml";
import { buildExampleImage, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { helmRelease, serveFiles, writeFiles } from "../gather/testing/services.ts";
import { offlinePage, type Computers } from "./tutorial.ts";

const unit = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/cp /etc/gnb.conf /run/gnb.started
[Install]
WantedBy=multi-user.target
`;

const gnb = (version: number, image: string, key: string) => ({
  bundle_version: `${version}.0.0`,
  debs: ["hello", ...(version > 1 ? ["tree"] : [])],
  service_account: [{ name: "field", login: true }, `radio${version}`],
  ssh: { users: { field: { authorized_keys: [key] } }, drop_ins: { alive: `ClientAliveInterval ${100 + version}\n` } },
  sudoers: { passwordless: ["field"], drop_ins: { tries: `Defaults passwd_tries=${version}\n` } },
  udev: { rules: { "70-radio.rules": `KERNEL=="null", SYMLINK+="radio${version}"\n` } },
  os_tuning: { sysctl: { "net.core.rmem_max": `2500000${version}` } },
  docker: { daemon: { labels: [`gnb=${version}`] } },
  images: { list: [image] },
  files: [
    { path: "/etc/gnb.conf", content: `band ${version}\n` },
    { path: "/etc/systemd/system/gnb.service", content: unit },
  ],
  units: [{ name: "gnb.service", restart_on: ["/etc/gnb.conf"] }],
});

/** `key` may log in as the user field. Resolves with the name of gnb's image, whose registry is gone by then. */
export async function buildThreeRoles(computers: Computers, key: string): Promise<string> {
  const { version, files } = helmRelease();
  const folder = join(computers.folder, "registry");
  mkdirSync(folder);
  const registry = await startRegistry(folder);
  const releases = await serveFiles(files);
  try {
    buildExampleImage(join(folder, "image.tar"));
    await pushArchive(registry, "gnb", join(folder, "image.tar"));
    const image = `${registry.host}/gnb:latest`;
    await buildAll(computers, (number) => gnb(number, image, key), { version, source: releases.url });
    return image;
  } finally {
    releases.close();
    await registry.close();
  }
}

/** Beside the tutorial's files the stick gets the other roles, gnb 2, gnb 3 with a stranger's signature, and gnb 1 with a changed byte. */
async function buildAll(computers: Computers, gnbOf: (version: number) => object, helm: object): Promise<void> {
  const roles = join(computers.folder, "roles");
  const writeSpec = (role: string, sections: object): void =>
    writeFiles(roles, {
      [`${role}.yaml`]: JSON.stringify({
        ...(parse(offlinePage.listing("yaml", `# roles/${role}.yaml`)) as object),
        ...sections,
      }),
    });
  writeFiles(roles, {
    "chart/Chart.yaml": "apiVersion: v2\nname: core\nversion: 1.0.0\n",
    "chart/templates/map.yaml": "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}-core\n",
  });
  writeSpec("gnb", gnbOf(1));
  writeSpec("core", { helm, helm_charts: [{ name: "core", path: "chart" }] });
  writeSpec("management", {});
  await computers.onBuilder(`${offlinePage.script("aether bundle build").replace("-t ed25519", "$& -N ''")}
mv build/gnb-1.0.0.role build/core-1.0.0.role /media/stick/
ssh-keygen -t ed25519 -N '' -f stranger-key`);
  for (const [version, key] of [
    [2, "release-key"],
    [3, "stranger-key"],
  ] as const) {
    writeSpec("gnb", gnbOf(version));
    await computers.onBuilder(`aether bundle build --spec roles/gnb.yaml --key ${key} --to /media/stick`);
  }
  changeByte(join(computers.stick, "gnb-1.0.0.role"), join(computers.stick, "gnb-changed.role"));
}

/** In the content of /etc/gnb.conf, which is too short to be compressed. */
function changeByte(from: string, to: string): void {
  const bytes = readFileSync(from);
  bytes.write("band 7", bytes.indexOf("band 1\n\0"));
  writeFileSync(to, bytes);
}
