/** A login at the cluster's OpenID Connect provider: the way there, and the way back (docs/internals/identity.md). */
import type * as protocol from "@aether/core/internal/identity/dashboard-login/protocol";
import { callAny, refusal } from "./api.ts";
import type { Entrance } from "./session.ts";

const startPath: typeof protocol.loginStartPath = "/session/login";
const endPath: typeof protocol.loginEndPath = "/session/callback";
const callbackPath: typeof protocol.callbackPath = "/callback";
const key = "aether-login";

/** `hash` is where the person wanted to go. */
type Begun = protocol.LoginStart & { readonly hash: string; readonly tenant?: string; readonly application?: string };

/** Rejects if people cannot log in here. */
export const readProvider = (): Promise<{ readonly issuer: string }> => callAny(startPath, { anonymous: true });

export async function beginLogin(tenant: string, application: string): Promise<void> {
  const start = await callAny<protocol.LoginStart>(startPath, { method: "POST", body: {}, anonymous: true });
  sessionStorage.setItem(
    key,
    JSON.stringify({
      ...start,
      hash: location.hash,
      ...(tenant !== "" && { tenant }),
      ...(application !== "" && { application }),
    } satisfies Begun),
  );
  location.assign(start.url);
}

/** Null unless the provider has just sent the browser back. Its code stays neither in the address nor in the history. */
export function takeCallback(): Entrance | null {
  if (location.pathname !== callbackPath) return null;
  const query = new URLSearchParams(location.search);
  const begun = JSON.parse(sessionStorage.getItem(key) ?? "null") as Begun | null;
  sessionStorage.removeItem(key);
  history.replaceState(null, "", `/${begun?.hash ?? ""}`);
  const fail = (message: string) => () => Promise.reject(refusal({ reason: "unauthenticated", message, hint: "" }));
  // Without this check a link could sign somebody in as its author, or show them any text.
  if (begun === null || query.get("state") !== begun.state) return fail("this tab did not begin that login");
  // RFC 9207.
  if (query.has("iss") && query.get("iss") !== begun.issuer) return fail("the answer is from another provider");
  const code = query.get("code");
  if (code === null) return fail(`the provider refused the login: ${query.get("error_description") ?? query.get("error")}`);
  const body: protocol.LoginProof = { code, verifier: begun.verifier, tenant: begun.tenant, application: begun.application };
  return () => callAny(endPath, { method: "POST", body, anonymous: true });
}
