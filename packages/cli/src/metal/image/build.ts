/** `aether image build [FILE]`. */
import { accessSync, constants, statSync } from "node:fs";
import { dirname, extname, resolve } from "node:path";
import { isLoopback, parseAddress } from "@aether/core/internal/kernel/address";
import { parseTtl } from "../../base/terminal/span.ts";
import { bytesText } from "../../base/nodes/profile.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { faultText } from "../../base/terminal/machine-fault.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { baseInitramfs, imageNeeds, writeImage, type ImageFormat } from "./generic-image.ts";
import { nixInitramfs } from "./nix.ts";
import { givenAddresses, installerNetwork, integerIn, partOptions } from "./options.ts";
import { fetchParts } from "./parts.ts";
import { requirePrograms } from "../../base/tools/programs.ts";
import { steps } from "./steps.ts";
import { createToken, memberAddresses, requireImageTokens } from "./tokens.ts";
import { withConnection } from "../../base/context/connection.ts";

export const run: Run = (call, shell) => {
  const options = partOptions(call, shell);
  const network = installerNetwork(call);
  const given = givenAddresses(call);
  const uses = integerIn(call, "uses", 1, 50_000) ?? 10;
  const ttlMs = parseTtl(call.text("ttl") ?? "1d");
  return withConnection(call, shell, async (connection) => {
    const file = resolve(call.args["file"] ?? `aether-${connection.context.cluster.name}.iso`);
    const format = detectFormat(file);
    requirePrograms(imageNeeds(format));
    await requireImageTokens(connection.api);
    const addresses = given.length > 0 ? given : reachable(await memberAddresses(connection.api));
    const step = steps(["fetch Debian's packages", "pack the installer", "create the token", "write the image"], shell);
    const parts = await step(
      (report) => fetchParts(options, report),
      ({ kernel }) => `Linux ${kernel.release}`,
    );
    const [, ...more] = await step(
      async () => [await baseInitramfs(parts), ...(call.switched("nix") ? [await nixInitramfs(options)] : [])],
      (paths) => bytesText(paths.reduce((sum, path) => sum + statSync(path).size, 0)),
    );
    const {
      text: token,
      id,
      expires,
    } = await step(
      () => createToken(connection, uses, ttlMs),
      (made) => made.id,
    );
    const bytes = await step(() => writeImage(parts, { addresses, token, network }, file, format, more), bytesText);
    const words = [
      `${printable(file)} enrolls ${counted(uses, "machine")} until ${momentText(expires)} UTC, at ${addresses.join(", ")}`,
      format === "iso" ? "write it to a USB stick, or attach it as a CD" : "serve it to UEFI machines by HTTP or TFTP",
      "then boot the machines from it, and watch: aether machine list --watch",
    ];
    printResult(
      call,
      shell,
      { file, format, bytes, kernel: parts.kernel.release, addresses, tokenId: id, uses, expires },
      words.join("\n"),
    );
    return exit.done;
  });
};

/** Refuses a place where it cannot be written. */
function detectFormat(file: string): ImageFormat {
  const format = extname(file).slice(1).toLowerCase();
  if (format !== "iso" && format !== "efi")
    throw usage(`${printable(file)} ends in neither .iso nor .efi`, "for a USB stick, make an .iso and copy that to the device");
  const refusal = (why: string) => usage(`cannot write ${printable(file)}: ${why}`, "name another file");
  try {
    accessSync(`${dirname(file)}/.`, constants.W_OK);
  } catch (error) {
    throw refusal(faultText(error));
  }
  if (statSync(file, { throwIfNoEntry: false })?.isFile() === false) throw refusal("it is no regular file");
  return format;
}

function reachable(addresses: readonly string[]): readonly string[] {
  if (!addresses.every((address) => isLoopback(parseAddress(address)?.host ?? ""))) return addresses;
  const hint = "for virtual machines: aether lab up; if a proxy leads to the members, name it with --address";
  throw new Failure(exit.rejected, "the members listen on loopback only, so no machine could reach them", hint);
}
