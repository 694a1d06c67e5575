/** The two ways of a GET request. Neither rejects. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import * as http from "node:http";
import * as https from "node:https";
import { text } from "node:stream/consumers";
import { promisify } from "node:util";

/** Paths of files. */
export type Credentials = Readonly<Record<"ca" | "cert" | "key", string>>;
/** A visitor names a host, and the operator has credentials. */
export type Request = { readonly url: string } & ({ readonly host: string } | { readonly credentials: Credentials });

export interface Answer {
  /** `late`: no answer came in time. `closed`: nothing took the connection. */
  readonly outcome: "served" | "failed" | "late" | "closed";
  readonly body: string;
  readonly error: string;
}

const patienceSeconds = 10;
/** By Node's error code, or by curl's exit code. */
const outcomes: Readonly<Record<string, Answer["outcome"]>> = { ECONNREFUSED: "closed", 7: "closed", 28: "late" };

export async function getDirectly(request: Request): Promise<Answer> {
  const signal = AbortSignal.timeout(patienceSeconds * 1_000);
  try {
    const response = await new Promise<http.IncomingMessage>((resolve, reject) => {
      send(request, signal).on("response", resolve).on("error", reject);
    });
    const body = await text(response);
    if (response.statusCode === 200) return { outcome: "served", body, error: "" };
    return { outcome: "failed", body, error: `status ${response.statusCode}\n` };
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    return { outcome: signal.aborted ? "late" : (outcomes[code] ?? "failed"), body: "", error: `${message}\n` };
  }
}

/** Each visit has a new connection, so that it tries the entrance's port. The operator keeps one, which spares the members a handshake. */
function send(request: Request, signal: AbortSignal): http.ClientRequest {
  if ("host" in request) return http.get(request.url, { headers: { host: request.host }, agent: false, signal });
  const { ca, cert, key } = request.credentials;
  return https.get(request.url, { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key), signal });
}

/** This process cannot enter the lab's network, so curl does. */
export function getInNamespace(namespace: string, request: Request): Promise<Answer> {
  const options = ["--silent", "--show-error", "--fail-with-body", "--max-time", String(patienceSeconds), "--noproxy", "*"];
  const identity = "host" in request ? ["--header", `Host: ${request.host}`] : formatCredentials(request.credentials);
  return promisify(execFile)("nsenter", [`--net=${namespace}`, "curl", ...options, ...identity, request.url]).then(
    ({ stdout }) => ({ outcome: "served", body: stdout, error: "" }),
    ({ code, stdout, stderr }: { code: number; stdout: string; stderr: string }) => ({
      outcome: outcomes[code] ?? "failed",
      body: stdout,
      error: stderr,
    }),
  );
}

const formatCredentials = ({ ca, cert, key }: Credentials): readonly string[] => ["--cacert", ca, "--cert", cert, "--key", key];
