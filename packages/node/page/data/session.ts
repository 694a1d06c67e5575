/** Signing in by a link's code, a login or a kept token, and signing out. */
import type * as protocol from "@aether/core/internal/identity/dashboard-login/protocol";
import { sentenceCase } from "../text/words.ts";
import { callAny, endSession, hasToken, isAtHome, keepOrigins, keepToken, problemOf, request } from "./api.ts";
import { installWorker } from "./install-worker.ts";
import { update } from "./state.ts";
import { followStream, openStream } from "./stream.ts";

const sessionPath: typeof protocol.sessionPath = "/session";
const againMs = 2_000;

/** Gets a new session. */
export type Entrance = () => Promise<protocol.SignInAnswer>;

export const byLink =
  (code: string): Entrance =>
  () =>
    callAny(sessionPath, { method: "POST", body: { code }, anonymous: true });

let attempts = 0;

/** A link that was used before still opens the page in the browser that used it. */
export async function signIn(entrance: Entrance | null): Promise<void> {
  const attempt = ++attempts;
  let why = "You are not signed in.";
  const refused = (error: unknown): null => {
    why = `${sentenceCase(problemOf(error).message)}.`;
    return null;
  };
  const answer = (await entrance?.().catch(refused)) ?? null;
  if (answer !== null) keepToken(answer.token);
  // A kept token asks for both at once.
  const stream = hasToken() && isAtHome() ? openStream() : null;
  let session: protocol.SessionAnswer | null = answer;
  // A refusal drops the token. Any other failure says nothing about the session.
  while (session === null && hasToken() && attempt === attempts) {
    session = await callAny<protocol.SessionAnswer>(sessionPath).catch(refused);
    if (session !== null || !hasToken()) break;
    update({ isOffline: true });
    await new Promise((resolve) => setTimeout(resolve, againMs));
  }
  if (session === null || attempt !== attempts || !isAtHome()) stream?.end.abort();
  if (attempt !== attempts) return;
  update({ session, signedOut: session === null ? why : null, isOffline: false });
  if (session === null) return;
  keepOrigins(session.origins);
  installWorker(session.origins);
  await followStream(session, isAtHome() ? stream : null);
}

export async function signOut(): Promise<void> {
  const told = await request(sessionPath, { method: "DELETE" }).catch(() => null);
  endSession(
    told === null ? "This browser has forgotten your session, but no member could be told to end it." : "You have signed out.",
  );
}
