/** The roles of three-hosts.ts. Each version of gnb differs in every component that has a value of its own. */
import { closeSync, copyFileSync, mkdirSync, openSync, readFileSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import { buildExampleImage, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { helmRelease, serveFiles } from "../gather/testing/services.ts";
import type { Site } from "./site.ts";

const unit = `[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=/bin/cp /etc/gnb.conf /run/gnb.started
[Install]
WantedBy=multi-user.target
`;

const gnb = (version: number, image: string, key: string) => ({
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
  aether: { mode: "agent" },
});

/** Resolves with the name of gnb's image, whose registry is gone by then. */
export async function buildThreeRoles(site: Site): Promise<string> {
  const { version, files } = helmRelease();
  const [registry, releases] = [await startRegistry(site.specs), await serveFiles(files)];
  try {
    buildExampleImage(join(site.specs, "image.tar"));
    await pushArchive(registry, "gnb", join(site.specs, "image.tar"));
    const image = `${registry.host}/gnb:latest`;
    await buildAll(site, image, { version, source: releases.url });
    return image;
  } finally {
    releases.close();
    await registry.close();
  }
}

/** Beside the three roles the stick gets gnb 2, gnb 3 with a stranger's signature, and gnb 1 with a changed byte. */
async function buildAll(site: Site, image: string, helm: object): Promise<void> {
  const key = readFileSync(join(site.lab.folder, "key.pub"), "utf8").trim();
  const chart = join(site.specs, "chart");
  mkdirSync(join(chart, "templates"), { recursive: true });
  writeFileSync(join(chart, "Chart.yaml"), "apiVersion: v2\nname: core\nversion: 1.0.0\n");
  writeFileSync(
    join(chart, "templates/map.yaml"),
    "apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: {{ .Release.Name }}-core\n",
  );
  site.writeSpec("gnb", 1, gnb(1, image, key));
  site.writeSpec("core", 1, { helm, helm_charts: [{ name: "core", path: "chart" }], aether: { mode: "agent" } });
  site.writeSpec("management", 1, { aether: { mode: "management" }, depot: { bundles: ["gnb.yaml", "core.yaml"] } });
  await site.build("management");
  site.writeSpec("gnb", 2, gnb(2, image, key));
  await site.build("gnb");
  site.writeSpec("gnb", 3, { files: [{ path: "/etc/gnb.conf", content: "a stranger's\n" }] });
  await site.build("gnb", "stranger");
  changeByte(join(site.stick, "gnb-1.role"), join(site.stick, "gnb-1-changed.role"));
}

/** In the content of /etc/gnb.conf, which is too short to be compressed. */
function changeByte(from: string, to: string): void {
  copyFileSync(from, to);
  const file = openSync(to, "r+");
  writeSync(file, "7", readFileSync(from).indexOf("band 1\n\0") + 5);
  closeSync(file);
}
