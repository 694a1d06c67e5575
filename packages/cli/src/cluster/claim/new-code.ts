/** `aether cluster claim-code`. Each start of the service draws a code. */
import { existsSync } from "node:fs";
import { claimAddressOf, claimUnit, managementPaths } from "@aether/core/internal/bundles/claim/management-host";
import { readIfThere } from "@aether/system/internal/durable-file";
import type { Run } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { systemctl } from "../agent/systemd.ts";
import { bannerText, readManagementHost } from "./host.ts";

export const run: Run = async (call, shell) => {
  const host = await readManagementHost();
  if (existsSync(managementPaths.claimed))
    throw new Failure(exit.rejected, "this host is claimed already", "to let somebody else in: sudo aether operator add NAME");
  // systemd removes the old code with the unit's runtime folder.
  systemctl("restart", claimUnit);
  const waiting = { what: "the host has a new code", withinMs: 300_000, everyMs: 200, hint: `journalctl -u ${claimUnit}` };
  const code = await waitFor(waiting, async () => {
    const text = await readIfThere(managementPaths.code);
    return text === null ? { waiting: `no ${managementPaths.code}` } : { ready: text.trim() };
  });
  printResult(call, shell, { code, address: claimAddressOf(host) }, bannerText(host, code).trim());
  return exit.done;
};
