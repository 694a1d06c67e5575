/** Brings a context's files to the CAs that members announce with their answers. What fails is tried again by the next command. */
import { randomUUID, X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import { caPin, casIn, issuerIn } from "@aether/node/internal/base/pki/ca-bundle";
import { writeDurably } from "@aether/system/internal/durable-file";
import { clientOf } from "./api.ts";
import type { Context } from "./contexts.ts";
import { openHttpsApi, type Credentials } from "./https-api.ts";

type Files = Pick<Context, "ca" | "certificate" | "key">;

const askMs = 3_000;
/** A long-running command checks again, and doubles the wait each time. */
const againMs = { first: 1_000, max: 60_000 };

/** Returns {@link Credentials.follow}. `credentials` gives what the files hold now. */
export function followRotation(files: Files, credentials: () => Credentials): NonNullable<Credentials["follow"]> {
  let last = { announced: "", at: -Infinity, waitMs: 0, done: Promise.resolve() };
  return (announced, endpoint) => {
    if (announced === last.announced && performance.now() - last.at < last.waitMs) return last.done;
    const done = last.done.then(() => follow(files, credentials(), announced.split(","), endpoint)).catch(() => undefined);
    const waitMs = announced === last.announced ? Math.min(againMs.max, 2 * last.waitMs) : againMs.first;
    last = { announced, at: performance.now(), waitMs, done };
    return done;
  };
}

async function follow(files: Files, credentials: Credentials, pins: readonly string[], endpoint: string): Promise<void> {
  // A context written by hand may name one file for several; replacing it would lose the others.
  if (new Set([files.ca, files.certificate, files.key]).size < 3) return;
  const { clusterId, ca, certificate, key } = credentials;
  await move(files, { clusterId, ca, certificate, key }, pins, endpoint);
  if (basename(files.certificate) !== "operator.pem" || pins.length === 1) return;
  // Bootstrap's viewer lies beside the operator, and has no context of its own.
  const viewer = join(dirname(files.certificate), "viewer.pem");
  const viewerKey = join(dirname(files.certificate), "viewer.key");
  const material = {
    clusterId,
    ca: credentials.ca,
    certificate: await readFile(viewer, "utf8"),
    key: await readFile(viewerKey, "utf8"),
  };
  await move({ ca: files.ca, certificate: viewer, key: viewerKey }, material, pins, endpoint);
}

/**
 * Updates one person's files. `pins` are the fingerprints of the announced CAs, the signing CA's first. The CAs are stored before the
 * certificate, so the files also work after an interruption.
 */
async function move(files: Files, before: Credentials, pins: readonly string[], endpoint: string): Promise<void> {
  let now = before;
  if (!isUpToDate(now, pins)) {
    const { ca, certificate } = await ask(now, endpoint);
    if (ca !== now.ca) await writeDurably(files.ca, ca);
    if (certificate !== undefined) await writeDurably(files.certificate, certificate);
    now = { ...now, ca, certificate: certificate ?? now.certificate };
  }
  // During a rotation, one more request lets the member record that this person now has a certificate of the new CA.
  if (pins.length > 1) await ask(now, endpoint);
}

function isUpToDate({ ca, certificate }: Credentials, pins: readonly string[]): boolean {
  const cas = casIn(ca);
  const issuer = issuerIn(cas, new X509Certificate(certificate));
  return issuer !== undefined && caPin(issuer) === pins[0] && cas.map(caPin).toSorted().join() === pins.toSorted().join();
}

async function ask(credentials: Credentials, endpoint: string) {
  const api = openHttpsApi([endpoint], credentials);
  const options = { idempotencyKey: randomUUID(), timeoutMs: askMs };
  return clientOf(api)
    .rotation.certificate(options)
    .finally(() => api.close());
}
