import { withConnection } from "../../base/context/connection.ts";
import { clientOf, once } from "../../base/context/api.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { dayOf, readCertificates } from "./tls-list.ts";

/** `aether ingress tls renew HOST`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async ({ api }) => {
    const host = call.arg("host").toLowerCase();
    await clientOf(api).tls.renew(host, once());
    const waiting = { what: `${host} has a new certificate`, withinMs: call.duration("timeout") ?? 240_000, everyMs: 200 };
    const found = await waitFor(waiting, async () => {
      const one = (await readCertificates(api)).certificates.find((other) => other.host === host);
      if (one === undefined)
        throw new Failure(exit.notFound, `no route of ${host} has TLS any more`, "see: aether ingress route list");
      if (one.state === "failed")
        throw new Failure(exit.failed, printable(one.message), "the cluster keeps trying; see: aether ingress tls list");
      if (one.source === "cloud" && one.state === "pending" && one.message !== "")
        throw new Failure(exit.notReady, printable(one.message), "the cluster keeps asking; see: aether ingress tls list");
      return one.state === "issued" || one.state === "given" ? { ready: one } : { waiting: "its issuer has not finished" };
    });
    const words =
      found.state === "given" ? "the entrances read its secret again" : `its certificate lasts until ${dayOf(found.notAfter)}`;
    printResult(call, shell, found, `${host}: ${words}`);
    if (found.source === "cloud" && found.message !== "") shell.err(`warning: ${host}: ${printable(found.message)}\n`);
    return exit.done;
  });
