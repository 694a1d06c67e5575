/** Proxies as git and curl read them from the environment. */
import { Refused } from "@aether/store/internal/git/remote-faults";

export type Environment = Readonly<Record<string, string | undefined>>;

/**
 * What node takes as `proxyEnv`: a proxy without a scheme is one over http. Throws {@link Refused} on one that speaks neither http nor https,
 * for going past it would be worse.
 */
export function proxiesIn(env: Environment): { readonly HTTPS_PROXY?: string; readonly NO_PROXY?: string } {
  const proxy = env["https_proxy"] ?? env["HTTPS_PROXY"] ?? env["all_proxy"] ?? env["ALL_PROXY"] ?? "";
  if (proxy === "") return {};
  const address = proxy.includes("://") ? proxy : `http://${proxy}`;
  const scheme = /^https?:\/\//i.test(address) && URL.canParse(address) ? null : address.split("://")[0];
  if (scheme !== null) throw new Refused(`HTTPS_PROXY names no proxy that speaks http or https, but ${scheme}`);
  return { HTTPS_PROXY: address, NO_PROXY: ["localhost,127.0.0.1,[::1]", env["no_proxy"] ?? env["NO_PROXY"] ?? ""].join(",") };
}
