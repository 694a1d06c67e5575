/** A registry that stands in for Docker Hub inside the lab, with the images of fixtures/applications/images. */
import { execFile } from "node:child_process";
import { createHash } from "node:crypto";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { labCache } from "@aether/cloud/internal/testing/hosts/debian-root";
import { pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import type { Operator } from "../../../testing/operator.ts";

export const applicationsFolder = join(import.meta.dirname, "../../../../../../fixtures/applications");

/** The operator's computer. It is the lab's only place outside the cluster that listens. */
export const registryAddress = "192.0.2.1";

const registryHost = "registry-1.docker.io";

/** By the name of its archive. */
const images = {
  php: ["library/php", "8.2-apache"],
  wordpress: ["library/wordpress", "6"],
  mariadb: ["library/mariadb", "10.11"],
  postgres: ["library/postgres", "15"],
  postgres18: ["library/postgres", "18"],
  redis: ["library/redis", "7"],
  nginx: ["library/nginx", "1.22"],
  gallery: ["example/gallery", "1"],
} as const;

/** Resolves with the registry's storage. It is kept until a file of the images changes; a build takes two minutes. */
export async function buildImages(): Promise<string> {
  const sources = join(applicationsFolder, "images");
  const files = readdirSync(sources, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
  const hash = createHash("sha256");
  for (const path of files.map(({ parentPath, name }) => join(parentPath, name)).toSorted()) hash.update(readFileSync(path));
  const storage = join(labCache, `images-${hash.digest("hex").slice(0, 12)}`);
  if (existsSync(storage)) return storage;

  mkdirSync(labCache, { recursive: true, mode: 0o700 });
  const unfinished = mkdtempSync(`${storage}.`);
  const registry = await startRegistry(unfinished);
  try {
    await promisify(execFile)("sh", [join(sources, "build.sh"), unfinished]);
    for (const [name, [repository, tag]] of Object.entries(images)) {
      const archive = join(unfinished, `${name}.tar`);
      await pushArchive(registry, repository, archive, tag);
      rmSync(archive);
    }
    renameSync(unfinished, storage);
    return storage;
  } finally {
    await registry.close();
    rmSync(unfinished, { recursive: true, force: true });
  }
}

/** Writes `PREFIX.crt`, which signs itself, and `PREFIX.key`. */
export async function writeCertificate(prefix: string, host: string): Promise<void> {
  const key = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-keyout", `${prefix}.key`];
  const names = ["-subj", `/CN=${host}`, "-addext", `subjectAltName=DNS:${host}`];
  await promisify(execFile)("openssl", ["req", "-x509", ...key, ...names, "-out", `${prefix}.crt`]);
}

/** Only the lab's own hosts files lead Docker Hub's name to it, and the lab has no route out. It ends with the lab. */
export async function serveImages(
  { lab, operator }: { readonly lab: HostsLab; readonly operator: Pick<Operator, "env"> },
  storage: string,
  machines: readonly string[],
): Promise<void> {
  const prefix = join(lab.folder, "registry");
  await writeCertificate(prefix, registryHost);
  const http = { addr: `${registryAddress}:443`, tls: { certificate: `${prefix}.crt`, key: `${prefix}.key` } };
  const settings = { filesystem: { rootdirectory: storage }, maintenance: { readonly: { enabled: true } } };
  writeFileSync(`${prefix}.yml`, JSON.stringify({ version: "0.1", storage: settings, http }));
  const entry = `echo ${registryAddress} ${registryHost}`;
  await lab.sh(`${entry} >>hosts; setsid docker-registry serve registry.yml </dev/null >registry.log 2>&1 &`);
  operator.env["NODE_EXTRA_CA_CERTS"] = `${prefix}.crt`;
  const trust = `mkdir -p /etc/ssl/certs; echo '${readFileSync(`${prefix}.crt`, "utf8")}' >/etc/ssl/certs/registry.pem`;
  await Promise.all(machines.map((name) => lab.on(name, `${entry} >>/etc/hosts; ${trust}`)));
}
