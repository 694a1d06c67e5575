/** Names of container images, by the grammar of the OCI distribution specification and Docker's rule for short names. */
import { canonicalHost } from "@aether/core/internal/workloads/secret/registry-login";
import { InputFault } from "../../base/process/input-fault.ts";

export interface ImageReference {
  /** With its port, if it has one. */
  readonly host: string;
  readonly repository: string;
  readonly tag: string;
  readonly digest: string | undefined;
}

export const dockerHub = "docker.io";

const hostPattern = /^(?:[a-z0-9][a-z0-9.-]*|\[[0-9a-f:]+\])(?::\d{1,5})?$/;
const pathPattern = /^([a-z0-9]+(?:(?:[._/]|__|-+)[a-z0-9]+)*)(?::(\w[\w.-]{0,127}))?(?:@(sha256:[0-9a-f]{64}))?$/;

export function parseImageName(text: string): ImageReference {
  const name = text.trim().replace(/^docker:\/\//, "");
  const [first = "", ...rest] = name.split("/");
  const hasHost = rest.length > 0 && /[.:]|^localhost$/i.test(first);
  const host = hasHost ? canonicalHost(first) : dockerHub;
  const [, path, tag = "latest", digest] = pathPattern.exec(hasHost ? rest.join("/") : name) ?? [];
  if (path === undefined || host.length + path.length > 254 || !hostPattern.test(host) || !URL.canParse(`https://${host}`)) {
    throw new InputFault(
      `${JSON.stringify(name.replace(/[^/]*@(?=.*\/)/, "").slice(0, 200))} is not the name of an image`,
      "write HOST/REPOSITORY:TAG, with the repository in lower case and without https:// or a login",
    );
  }
  return { host, repository: host === dockerHub && !path.includes("/") ? `library/${path}` : path, tag, digest };
}
