/** Sends one summary to one member of a hub, through the proxy that the environment names. */
import type { X509Certificate } from "node:crypto";
import { exchange } from "@aether/cloud/internal/http/outbound";
import { isCount, isRecord, parseJson } from "@aether/core/internal/kernel/json";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { summaryPath, type HubAnswer } from "@aether/core/internal/sites/fleet/protocol";
import type { Envelope } from "@aether/core/internal/sites/fleet/statement";
import { casIn, issuerIn } from "../../base/pki/ca-bundle.ts";
import { isRefusal, readIdentity } from "../../base/pki/certificate-identity.ts";
import { pemOf } from "./authorities.ts";

/** `isBusy`: the hub is there, and wants this summary later. `isRefused`: the hub is there, and does not know or trust the site. */
export interface Undelivered {
  readonly fault: string;
  readonly isBusy?: boolean;
  readonly isRefused?: boolean;
}

/** The hub may wait 10 s for its own quorum. */
const connectMs = 5_000;
const withinMs = 20_000;

/** Never rejects. */
export async function postSummary(address: string, ca: string, envelope: Envelope, signal?: AbortSignal) {
  const failed = (why: string, isBusy = false): Undelivered => ({ fault: `${address}: ${why}`, isBusy });
  try {
    const { status, body } = await exchange(`https://${address}${summaryPath}`, {
      method: "POST",
      headers: { "content-type": "application/json" },
      body: JSON.stringify(envelope),
      ca,
      verifyServer: (socket) =>
        isMemberOf(ca, socket.getPeerX509Certificate())
          ? null
          : "the server is no member of the hub, or the hub has another CA now",
      connectMs,
      withinMs,
      bytesMax: 16 * 1024,
      signal,
    });
    const answer = parseJson(body.toString());
    if (!isRecord(answer)) return failed(`it answers with status ${status}`);
    const { now, ca: announced, isStale, message } = answer;
    if (status !== 200) {
      const why = typeof message === "string" ? message : `status ${status}`;
      return { ...failed(why, status === 429), isRefused: status === 403 || status === 409 };
    }
    const cas = typeof announced === "string" ? casIn(announced).slice(0, 2) : [];
    if (!isCount(now) || cas.length === 0) return failed("its answer cannot be read");
    return { now, ca: pemOf(cas), isStale: isStale === true } satisfies HubAnswer;
  } catch (error) {
    return failed(errorText(error));
  }
}

/** Neither dates nor host names are checked. A site with a wrong clock must still be seen, and a hub may stand behind any address. */
function isMemberOf(ca: string, shown: X509Certificate | undefined): boolean {
  if (shown === undefined || issuerIn(casIn(ca), shown) === undefined) return false;
  const who = readIdentity(shown, null, () => false, null);
  return !isRefusal(who) && who.role === "member";
}
