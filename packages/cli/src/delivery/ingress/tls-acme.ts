import { X509Certificate } from "node:crypto";
import { readFile } from "node:fs/promises";
import { decodeText } from "@aether/core/internal/kernel/text/decode-text";
import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";

/** `aether ingress tls acme DIRECTORY`. */
export const run: Run = async (call, shell) => {
  if (!call.switched("agree-terms"))
    throw usage("an account needs your agreement to the server's terms of service", "read them, then add --agree-terms");
  const directory = call.arg("directory");
  const email = call.text("email") ?? null;
  const file = call.text("ca");
  if (!directory.startsWith("https://")) throw usage("the directory must be an https URL", "see: aether ingress tls acme --help");
  const ca = file === undefined ? null : await authoritiesIn(file);
  return withConnection(call, shell, async ({ api }) => {
    await clientOf(api).tls.setAcme(once({ body: { directory, email, ca } }));
    printResult(call, shell, { directory, email }, `routes with tls = "acme" get their certificates from ${directory}`);
    return exit.done;
  });
};

/** Only certificates are sent, so a key in the same file does not get into the log. */
async function authoritiesIn(file: string): Promise<string> {
  try {
    const bytes = await readFile(file);
    const decoded = decodeText(bytes);
    const blocks = ("text" in decoded ? decoded.text : "").match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g);
    return (blocks ?? [bytes]).map((block) => new X509Certificate(block).toString()).join("");
  } catch {
    throw usage(
      `--ca ${file} is missing, or holds no certificate`,
      "name the file of the authority's certificate, in PEM or DER",
    );
  }
}
