/** The tenant's access file, in a mounted Secret. A renewed certificate is kept beside it, as the operator keeps it. */
import { readFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { formatCertificates, parseAccess, renewedKey, withRenewal, type Access } from "../../aether/access.ts";
import { connectAether, type Aether } from "../../aether/client.ts";
import type { KubeClient } from "../../kube/client.ts";
import { secrets } from "../../kube/objects.ts";

/** Gives the client for the file as it is now: the kubelet replaces it when its Secret changes. Rejects if the file is unusable. */
export async function followAccess(path: string, secret?: { kube: KubeClient; name: string }): Promise<() => Promise<Aether>> {
  async function keep(access: Access): Promise<void> {
    const data = { [renewedKey]: Buffer.from(formatCertificates(access)).toString("base64") };
    await secret?.kube.patch(secrets, { namespace: secret.kube.config.namespace, name: secret.name }, { data });
  }
  let current: { readonly file: Buffer; readonly aether: Aether } | undefined;
  async function connect(): Promise<Aether> {
    const file = await readFile(path);
    const renewed = await readFile(join(dirname(path), renewedKey), "utf8").catch(() => "");
    if (current?.file.equals(file) === true) return current.aether;
    current = { file, aether: connectAether(withRenewal(parseAccess(file, path), renewed), keep) };
    return current.aether;
  }
  await connect();
  return connect;
}
