/** Where the API server is, and who we are to it: a pod's service account, or a kubeconfig. */
import { readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { parse } from "yaml";

export interface KubeConfig {
  readonly server: URL;
  readonly tls: { readonly ca?: Buffer; readonly cert?: Buffer; readonly key?: Buffer; readonly servername?: string };
  /** Asked for each request, because the kubelet replaces a pod's token. */
  readonly token: () => string | undefined;
  /** The pod's, or the context's. */
  readonly namespace: string;
}

const accountFolder = "/var/run/secrets/kubernetes.io/serviceaccount";

/** Without a path, the pod's service account. */
export function loadKubeConfig(path: string | undefined): KubeConfig {
  if (path !== undefined) return readKubeconfig(path);
  const { KUBERNETES_SERVICE_HOST: host, KUBERNETES_SERVICE_PORT: port = "443" } = process.env;
  if (host === undefined) throw new Error("this is no pod of Kubernetes; name a cluster with --kubeconfig FILE");
  const read = (name: string): Buffer => readFileSync(`${accountFolder}/${name}`);
  return {
    server: new URL(`https://${host.includes(":") ? `[${host}]` : host}:${port}`),
    tls: { ca: read("ca.crt") },
    token: () => read("token").toString().trim(),
    namespace: read("namespace").toString().trim(),
  };
}

type Fields = Readonly<Record<string, string | undefined>>;

function readKubeconfig(path: string): KubeConfig {
  const wrong = (why: string): Error => new Error(`the kubeconfig ${path} ${why}`);
  let file: Record<string, unknown> | null;
  try {
    // Pretty errors quote the line, which may hold a key.
    file = parse(readFileSync(path, "utf8"), { prettyErrors: false }) as typeof file;
  } catch (error) {
    throw wrong(`cannot be read: ${errorText(error)}`);
  }
  const find = (kind: string, name: unknown): Fields => {
    const list = file?.[`${kind}s`];
    const found = Array.isArray(list) ? (list as Record<string, unknown>[]).find((each) => each["name"] === name) : undefined;
    if (found?.[kind] == null) throw wrong(`has no ${kind} ${JSON.stringify(name ?? "")}; see: kubectl config current-context`);
    return found[kind] as Fields;
  };
  const context = find("context", file?.["current-context"]);
  const cluster = find("cluster", context["cluster"]);
  const user = find("user", context["user"]);
  if ("exec" in user || "auth-provider" in user) throw wrong("uses a credential plugin; give a token or a client certificate");
  const server = URL.parse(cluster["server"] ?? "");
  if (server?.protocol !== "https:") throw wrong("names no server with https://");
  const beside = (name: string): Buffer => readFileSync(resolve(dirname(path), name));
  const pem = (fields: Fields, key: string): Buffer | undefined => {
    const data = fields[`${key}-data`];
    const name = fields[key];
    if (data !== undefined) return Buffer.from(data, "base64");
    return name === undefined ? undefined : beside(name);
  };
  const ca = pem(cluster, "certificate-authority");
  const cert = pem(user, "client-certificate");
  const key = pem(user, "client-key");
  const servername = cluster["tls-server-name"];
  const tokenFile = user["tokenFile"];
  return {
    server,
    tls: { ...(ca && { ca }), ...(cert && key && { cert, key }), ...(servername !== undefined && { servername }) },
    token: () => (tokenFile === undefined ? user["token"] : beside(tokenFile).toString().trim()),
    namespace: context["namespace"] ?? "default",
  };
}
