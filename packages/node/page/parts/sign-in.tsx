/** What somebody without a session sees: the provider's login where there is one, and the command that makes a link. */
import { useEffect, useState } from "preact/hooks";
import { problemOf } from "../data/api.ts";
import { beginLogin, readProvider } from "../data/login.ts";
import type { Problem } from "../data/state.ts";
import { Empty, Failure } from "./basics.tsx";

export function SignIn({ why }: { readonly why: string }) {
  const [issuer, setIssuer] = useState<string | null>(null);
  const [problem, setProblem] = useState<Problem | null>(null);
  useEffect(() => void readProvider().then((provider) => setIssuer(provider.issuer), Boolean), []);
  if (issuer === null)
    return <Empty command="aether dashboard">{why} To get a link that signs you in, run this in a terminal:</Empty>;
  const submit = (event: SubmitEvent): void => {
    event.preventDefault();
    const form = new FormData(event.currentTarget as HTMLFormElement);
    const read = (field: string): string => (form.get(field) as string).trim().toLowerCase();
    beginLogin(read("tenant"), read("application")).catch((error: unknown) => setProblem(problemOf(error)));
  };
  return (
    <>
      <form class="sign-in" onSubmit={submit}>
        <p role="status">{why}</p>
        <button class="primary">Sign in at {new URL(issuer).hostname}</button>
        <details>
          <summary>I belong to several tenants or teams</summary>
          <label>
            Tenant <input name="tenant" maxLength={64} autocomplete="off" autocapitalize="none" />
          </label>
          <label>
            Application <input name="application" maxLength={64} autocomplete="off" autocapitalize="none" />
          </label>
        </details>
        {problem !== null && <Failure problem={problem} />}
      </form>
      <Empty command="aether dashboard">Or get a link in a terminal:</Empty>
    </>
  );
}
