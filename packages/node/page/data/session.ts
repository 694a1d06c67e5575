/** Signing in by a link's code or a kept token, and signing out. */
import type * as protocol from "@aether/core/internal/identity/dashboard-login/protocol";
import { sentenceCase } from "../text/words.ts";
import { call, endSession, hasToken, keepToken, problemOf, request } from "./api.ts";
import { update } from "./state.ts";
import { followStream, openStream } from "./stream.ts";

const sessionPath: typeof protocol.sessionPath = "/session";

/** A link that was used before still opens the page in the browser that used it. */
export async function signIn(code: string | null): Promise<void> {
  let why = "You are not signed in.";
  const refused = (error: unknown): null => {
    why = `${sentenceCase(problemOf(error).message)}.`;
    return null;
  };
  let session: protocol.SessionAnswer | null = null;
  if (code !== null) {
    const answer = await call<protocol.SignInAnswer>(sessionPath, { method: "POST", body: { code }, anonymous: true }).catch(
      refused,
    );
    if (answer !== null) keepToken(answer.token);
    session = answer;
  }
  // A kept token asks for both at once.
  const stream = hasToken() ? openStream() : null;
  if (session === null && hasToken()) session = await call<protocol.SessionAnswer>(sessionPath).catch(refused);
  update({ session, signedOut: session === null ? why : null });
  if (session === null) stream?.end.abort();
  else await followStream(session, stream);
}

export async function signOut(): Promise<void> {
  const told = await request(sessionPath, { method: "DELETE" }).catch(() => null);
  endSession(
    told === null ? "This browser has forgotten your session, but no member could be told to end it." : "You have signed out.",
  );
}
